/** Finds the methods of a caller at run time, so that a new one fails this test until it has a case. */
import assert from "node:assert/strict";
import { Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { CaucusError } from "@caucus/base";
import { eventually, freePorts, steadyTime } from "@caucus/base/testing";
import { type Command, limitsBy } from "@caucus/kv";
import { type Caller, KNOWN_STATE_LEVEL, startNode } from "@caucus/node";
import { createSecret, createToken, NodeSecurity } from "@caucus/security";
import { Call, Server } from "../src/index.ts";

type Store = Caller["keyValues"] & Caller["leases"];
/** The calls of each method. They succeed for an admin. */
type Cases = Readonly<Record<string, readonly ((store: Store) => unknown)[]>>;

const key = Buffer.from("k");
const range = { from: key, to: Buffer.from("l") };
const LEASE = 7n;
const LOCAL = { consistency: "local" } as const;
const PUT = { kind: "put", key, value: key } as const;
const TXN = { kind: "transact", conditions: [], failure: [] } as const;
const READ = {
  kind: "get",
  keys: { key },
  revision: undefined,
  returns: "keys",
  limit: 0,
} as const;
const GET = { verb: "get", key, value: key, flags: 0n, index: 0, session: "" } as const;
const TASK = {
  module: import.meta.url,
  name: "TASK",
  *run(): Generator<undefined, void> {
    yield;
  },
};

const NEED_PERMISSION: Cases = {
  write: [(store) => store.write(PUT)],
  transact: [
    (store) => store.transact({ ...TXN, success: [{ ...PUT, lease: 0n, returnPrevious: false }] }),
    (store) => store.transact({ ...TXN, success: [READ] }),
  ],
  get: [(store) => store.get(key), (store) => store.get(key, LOCAL)],
  list: [(store) => store.list(range, 1), (store) => store.list(range, 1, LOCAL)],
  count: [(store) => store.count(range), (store) => store.count(range, LOCAL)],
  openView: [async (store) => (await store.openView(range)).close()],
  getLock: [(store) => store.getLock(key)],
  runTask: [(store) => store.runTask(TASK, undefined, { range })],
  quotas: [(store) => store.quotas()],
  watch: [(store) => store.watch({ range }, { tell: () => "ready", end() {} }).close()],
  renewLease: [(store) => store.renewLease(LEASE)],
  getLease: [(store) => store.getLease(LEASE, { from: key, limit: 1 })],
  listLeases: [(store) => store.listLeases(0n, 1)],
  getLeaseTime: [(store) => store.getLeaseTime(LEASE)],
  listLeaseIds: [(store) => store.listLeaseIds(0n, 1)],
  listLocks: [(store) => store.listLocks(key, 1)],
  "consul.transact": [
    (store) => store.consul.transact({ kind: "consul-txn", operations: [GET] }, {}),
  ],
};

/** These tell of no key, or leave out what the caller may not know. */
const NEED_CREDENTIAL: Cases = {
  history: [(store) => store.history()],
  completeHistory: [(store) => store.completeHistory()],
  runTask: [(store) => store.runTask(TASK, undefined, { range: undefined })],
  "consul.sessions": [(store) => store.consul.sessions({ limit: 1, keysMax: 1 }, {})],
  "consul.session": [
    (store) => store.consul.session("00000000-0000-4000-8000-000000000001", 1, {}),
  ],
};

/** It has no result, and only wakes a request that then reads the sessions again. */
const UNCHECKED = ["consul.sessionsChanged"];

/** Every own or inherited property, with those of `consul` in its place. */
function namesOf(object: object): string[] {
  const names: string[] = [];
  for (let at = object; at !== null && at !== Object.prototype; at = Object.getPrototypeOf(at))
    names.push(...Object.getOwnPropertyNames(at).filter((name) => name !== "constructor"));
  return names.flatMap((name) =>
    name === "consul" ? namesOf((object as Store).consul).map((of) => `consul.${of}`) : name,
  );
}

async function startMember(t: TestContext) {
  steadyTime(t);
  const security = await NodeSecurity.create({ ring: [createSecret()] });
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const node = await startNode({
    ...{ label: 1, rpcListenAddress: address, apiAddress: address, storage: "memory" },
    ...{ bootstrap: true, security },
  });
  t.after(() => node.stop());
  const { access, service, slices } = node;
  await eventually("the level has risen", () => service.status().stateLevel === KNOWN_STATE_LEVEL);
  const server = new Server({ access, security, service, slices });
  const asRoot = (command: Command) =>
    service.write(command, { principal: { kind: "root" } } as object);
  await asRoot({
    kind: "put-auth-record",
    record: { kind: "role", name: "idle", grants: [], rights: [], limits: limitsBy(() => 0) },
  });
  await asRoot({ kind: "grant-lease", lease: LEASE, ttlMs: 600_000 });
  await asRoot(PUT);
  return async (label: string, role: string) => {
    const { hash, id: name, text: bearer } = createToken();
    const times = { createdAtMs: 0, expiresAtMs: 0, usedAtMs: 0 };
    await asRoot({
      kind: "put-auth-record",
      record: { kind: "token", name, label, hash, roles: [role], isInvitation: false, ...times },
    });
    const describe = () => ({ action: "try" });
    const call = new Call({ socket: new Socket(), bearer, access: "credential", describe });
    const caller = (await server.authenticate(call)) as Caller;
    return {
      stores: [caller.keyValues, caller.leases] as Store[],
      revoke: () => asRoot({ kind: "delete-auth-record", table: "token", name }),
    };
  };
}

async function assertOutcome(stores: readonly Store[], cases: Cases, expected: string) {
  for (const store of stores)
    for (const [name, calls] of Object.entries(cases))
      for (const call of calls) {
        const outcome = await (async () => call(store))().then(
          () => "served",
          (thrown) => CaucusError.from(thrown).code,
        );
        assert.equal(outcome, expected, name);
      }
}

test("N100: every method of a caller refuses it without the permission, or with a revoked token", async (t) => {
  const userOf = await startMember(t);
  const [admin, idle] = [await userOf("admin", "admin"), await userOf("idle", "idle")];
  const known = new Set([...Object.keys({ ...NEED_PERMISSION, ...NEED_CREDENTIAL }), ...UNCHECKED]);
  for (const store of idle.stores) assert.deepEqual(new Set(namesOf(store)), known);

  await assertOutcome(admin.stores, NEED_PERMISSION, "served");
  await assertOutcome(idle.stores, NEED_PERMISSION, "permission_denied");
  await assertOutcome(idle.stores, NEED_CREDENTIAL, "served");
  await admin.revoke();
  await assertOutcome(admin.stores, NEED_PERMISSION, "unauthenticated");
  await assertOutcome(admin.stores, NEED_CREDENTIAL, "unauthenticated");
});
