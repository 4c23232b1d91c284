import assert from "node:assert/strict";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { limitsBy, onKeys, VERBS } from "@caucus/kv";
import type { MemberApi } from "@caucus/node";
import { MemoryKeyValues } from "@caucus/node/testing";
import { AuditLog, createSecret, createToken, NodeSecurity } from "@caucus/security";
import { type Access, Call, Server, type WatchOutlet } from "../src/index.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const APP = { from: bytes("app/"), to: bytes("app0") };
const ROOT = { kind: "root" } as const;

/** A secured server on the real replicated state, and a token that may do anything below `app/`. */
async function secured(t: TestContext) {
  const directory = await mkdtemp(join(tmpdir(), "caucus-server-"));
  const file = join(directory, "audit.log");
  const log = await AuditLog.open({ file, level: "writes" });
  t.after(() => log.close().then(() => rm(directory, { recursive: true })));
  const data = new MemoryKeyValues();
  const server = new Server({
    service: Object.assign(data, { status: () => ({ state: "running" }) }) as unknown as MemberApi,
    access: data.access,
    security: await NodeSecurity.create({ ring: [createSecret()], mode: "required" }),
    audit: { log, isRequired: false },
  });
  const { hash, id, text: token } = createToken();
  const grants = [{ ...APP, verbs: VERBS }];
  const times = { createdAtMs: 0, expiresAtMs: 0, usedAtMs: 0 };
  for (const record of [
    { kind: "role", name: "app", grants, rights: [], limits: limitsBy(() => 0) },
    { kind: "token", name: id, label: "app", hash, roles: ["app"], isInvitation: false, ...times },
  ] as const) {
    data.apply({ kind: "put-auth-record", record }, undefined, ROOT);
  }
  const socket = new Socket();
  return {
    ...{ server, socket, token },
    revoke: () =>
      data.apply({ kind: "delete-auth-record", table: "token", name: id }, undefined, ROOT),
    callerOf: async (bearer: string | undefined, access: Access = "credential") =>
      server.authenticate(
        new Call({ socket, bearer, access, describe: () => ({ action: "try" }) }),
      ),
    async audited() {
      await log.flush();
      const lines = (await readFile(file, "utf8")).trim().split("\n");
      return lines.map((line) => JSON.parse(line)).filter(({ action }) => action === "try");
    },
  };
}

test("H101: a write passes the same rights, counts and audit in any protocol", async (t) => {
  const { audited, callerOf, server, token } = await secured(t);
  await assert.rejects(callerOf(undefined), { code: "unauthenticated" });
  await assert.rejects(callerOf(token, "backup"), { code: "permission_denied" });
  const { keyValues } = await callerOf(token);
  const put = (key: string) => keyValues.write({ kind: "put", key: bytes(key), value: bytes("v") });
  assert.equal((await put("app/a")).result.revision, 2);
  await assert.rejects(put("other"), { code: "permission_denied" });
  assert.deepEqual(Object.fromEntries(server.refusals.denials), { backup: 1, keys: 1 });
  assert.deepEqual(
    (await audited()).map((line) => [line.outcome, line.principal?.user, line.resources?.[0]]),
    [
      ["denied", undefined, undefined],
      ["denied", "token:app", { right: "backup" }],
      ["allowed", "token:app", { verb: "write", key: "app/a" }],
      ["denied", "token:app", { verb: "write", key: "other" }],
    ],
  );
});

test("H51: a watch waits for a slow client within the budget, and ends with its right", async (t) => {
  const { callerOf, revoke, server, socket, token } = await secured(t);
  const caller = await callerOf(token);
  const sent: { size: number; taken: (() => void) | undefined }[] = [];
  const ends: unknown[] = [];
  const outlet: WatchOutlet = {
    sendJoined: () => assert.fail("one event follows the other"),
    isBusy: () => false,
    encode: (message) =>
      Buffer.from((message.kind === "events" && message.events[0]?.record?.value) || []),
    send: (_message, { length: size }, taken) => void (size > 0 && sent.push({ size, taken })),
    end: (reason) => void ends.push(reason.kind === "failed" && reason.error.reason),
  };
  await caller.require([onKeys("read", APP)]);
  server.watch(caller, { range: APP }, socket, outlet);
  for (const size of [100_000, 7]) {
    await caller.keyValues.write({ kind: "put", key: bytes("app/a"), value: new Uint8Array(size) });
  }
  await eventually("the large event is sent", () => sent.length > 0);
  assert.deepEqual([sent.length, server.budgets.user.events.bytes], [1, 100_000]);
  sent[0]?.taken?.();
  await eventually("the small one follows", () => sent[1]?.size === 7);
  assert.equal(server.budgets.user.events.bytes, 0);
  revoke();
  await eventually("the watch ends", () => ends.length > 0);
  assert.deepEqual(ends, ["permission_revoked"]);
});

test("N101: no joined events are sent once the right has ended", async (t) => {
  const { callerOf, revoke, server, socket, token } = await secured(t);
  const caller = await callerOf(token);
  for (const key of ["app/a", "app/b"])
    await caller.keyValues.write({ kind: "put", key: bytes(key), value: bytes("v") });
  const told: unknown[] = [];
  const outletOf = (sent: () => void): WatchOutlet => ({
    isBusy: () => false,
    encode: () => Buffer.of(0),
    send: () => void told.push("one"),
    sendJoined: ({ revision }) => {
      told.push(revision);
      sent();
    },
    end: () => void told.push("end"),
  });
  // Both are served in one turn, so nothing but the check of each message comes between.
  for (const sent of [revoke, () => {}])
    server.watch(caller, { range: APP, revision: 2 }, socket, outletOf(sent));
  await eventually("both end", () => told.filter((each) => each === "end").length === 2);
  assert.deepEqual(told, [3, "end", "end"]);
});

test("H91: a waiter gets the lock when its holder leaves, or is sent away by a stop", async (t) => {
  const { callerOf, server, token } = await secured(t);
  const caller = await callerOf(token);
  const queued = new Set<bigint>();
  const acquire = async (lease: bigint) => {
    await caller.keyValues.write({ kind: "grant-lease", lease, ttlMs: 60_000 });
    return server.locks.acquire({
      caller,
      command: {
        kind: "acquire-lock",
        lock: bytes("app/l"),
        lease,
        value: bytes(""),
        mayWait: true,
      },
      gone: new AbortController().signal,
      queued: () => queued.add(lease),
    });
  };
  const first = await acquire(1n);
  const [second, third] = [acquire(2n), acquire(3n)];
  await eventually("both wait", () => queued.size === 2);
  await caller.keyValues.write({ kind: "end-lease", lease: 1n, expiredGrant: undefined });
  const { isHolder, token: fencing } = await second;
  assert.ok(isHolder && fencing > first.token);
  server.endStreams();
  await assert.rejects(third, { code: "unavailable", message: /stopping/ });
});
