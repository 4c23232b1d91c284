import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { silentLogger } from "@caucus/base";
import { eventually, freePorts } from "@caucus/base/testing";
import { ExitError } from "@caucus/cli-base";
import { supervisingDisk } from "@caucus/daemon";
import type { MemberSettings } from "@caucus/daemon/options";
import { createSecret, NodeSecurity, rootCredentials } from "@caucus/security";
import { ask } from "../testing/index.ts";

test("N154: a member that its disk has stopped says so, and starts again; other failures end it", async (t) => {
  const dataDirectory = mkdtempSync(join(tmpdir(), "caucus-lasting-"));
  const ring = [createSecret()] as const;
  const security = await NodeSecurity.create({ ring, mode: "required", hosts: [] });
  const [port = 0, healthPort = 0, secondPort] = await freePorts(3);
  const node = { apiAddress: `127.0.0.1:${port}`, tls: await rootCredentials(ring) };
  const http = { security, healthAddress: { host: "127.0.0.1", port: healthPort } };
  const second = { ...node, apiAddress: `127.0.0.1:${secondPort}` };
  const addresses = { api: node.apiAddress, moreApi: [second.apiAddress] };
  const settings = { node: { dataDirectory }, addresses, http };
  const full = new ExitError("diskFull", "", Object.assign(new Error(), { code: "ENOSPC" }));
  const damaged = new ExitError("storage", "damaged");
  const failures = [full, damaged];
  const member = await supervisingDisk(async () => ({
    failed: Promise.resolve(failures.shift() as ExitError),
    progress: undefined,
    stop: async () => {},
  }))(settings as unknown as MemberSettings, silentLogger);
  t.after(async () => {
    await member.stop();
    rmSync(dataDirectory, { recursive: true });
  });
  const answer = async (path: string, json?: unknown) =>
    JSON.stringify(await ask(node, path, { json }));

  const probed = { apiAddress: `127.0.0.1:${healthPort}` };
  await eventually("/livez", async () => (await ask(probed, "/livez")).status === 200);
  assert.match(await answer("/readyz"), /503.*disk of this node is full/);
  assert.equal((await ask(second, "/readyz")).status, 503);
  assert.match(await answer("/metrics?format=prometheus"), /unwritable\\"} 1/);
  assert.match(await answer("/api/write", { key: "a" }), /503.*"unavailable".*not_applied/);
  writeFileSync(join(dataDirectory, "identity"), '{"format":1,"memberKey":"');
  assert.equal(await member.failed, damaged);
});

test("a lasting member names its storage engine, for the log", async () => {
  const member = await supervisingDisk(async () => ({
    failed: new Promise(() => {}),
    progress: undefined,
    storage: "lmdb",
    stop: async () => {},
  }))({ node: { dataDirectory: "unused" } } as MemberSettings, silentLogger);
  assert.equal(member.storage, "lmdb");
});
