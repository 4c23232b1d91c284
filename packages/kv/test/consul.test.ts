import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeUtf8, latin1 } from "@caucus/base";
import * as kv from "../src/index.ts";
import {
  type Check,
  type ConsulOperation,
  type ConsulSession,
  type ConsulVerb,
  leaseOfSession,
  listConsulSessions,
  readConsulHead,
  readConsulSession,
  readRegistryNode,
  subjectsOfCommand,
  subjectsOfLease,
} from "../src/index.ts";
import { grant, put, ROOT, SecuredState } from "./secured-state.ts";

const [A, B, C] = ["a", "b", "c"].map((x) => `${x.repeat(8)}-0000-4000-8000-${x.repeat(12)}`) as [
  string,
  string,
  string,
];
const LARGE = "x".repeat(5_000);

function create(id: string, more: Partial<ConsulSession> = {}): kv.Command {
  const checks = { nodeChecks: ["serfHealth"], serviceChecks: [] };
  const session = {
    id,
    name: "",
    node: "n",
    behavior: "release",
    lockDelayNs: 0n,
    ttl: "",
  } as const;
  return {
    kind: "create-consul-session",
    session: { ...session, ...checks, ...more },
    ttlMs: 20_000,
  };
}

function destroy(id: string): kv.Command {
  return { kind: "destroy-consul-session", id };
}

function op(verb: ConsulVerb, key: string, more: Partial<ConsulOperation> = {}, value = "v") {
  const bytes = { key: encodeUtf8(key), value: encodeUtf8(value) };
  return { verb, flags: 0n, index: 0, session: "", ...bytes, ...more };
}

function txn(...operations: ConsulOperation[]): kv.Command {
  return { kind: "consul-txn", operations };
}

function cluster(...commands: kv.Command[]) {
  const secured = new SecuredState(10);
  const { state } = secured;
  const names = { name: "n", gossipName: "n", session: "s", owner: "" };
  const definition = { ...names, address: "10.0.0.1", meta: [] };
  const run = (command: kv.Command, elapsedMs = 0): string => {
    const changed = subjectsOfCommand(state, command);
    const unaffected = [A, B, C].filter((id) =>
      subjectsOfLease(state, leaseOfSession(id))?.every((subject) => !changed.includes(subject)),
    );
    const result = secured.apply(ROOT, command, { elapsedMs });
    for (const id of unaffected)
      assert.ok(
        kv.readLease(state, leaseOfSession(id)),
        `K155: ${command.kind} must name what it ends`,
      );
    if (result.kind === "refused") return result.message;
    const failures = result.kind === "consul-txn" ? result.outcomes.map((o) => o.failure) : [];
    return failures.some(Boolean) ? failures.join() : "ok";
  };
  for (const command of [{ kind: "claim-node", definition, ifVersion: 0 } as const, ...commands])
    assert.equal(run(command), "ok");
  const rows = (first: string) =>
    state.scan({ from: encodeUtf8(first), to: kv.prefixEnd(encodeUtf8(first)), limit: 999 });
  const alive = () => listConsulSessions(state, {}, 9).sessions.map((s) => s.consulSession.id);
  const get = (key: string) => kv.getRecord(state, encodeUtf8(key));
  return { secured, state, run, rows, alive, get, revision: () => kv.currentRevision(state) };
}

test("K127: the end of a session releases or deletes its keys in one revision, and leaves nothing", () => {
  const flags = 2n ** 64n - 1n;
  const { alive, get, revision, rows, run, state } = cluster(
    create(A),
    create(B, { behavior: "delete" }),
    txn(op("lock", "a1", { session: A, flags }), op("lock", "a2", { session: A })),
    txn(op("lock", "b1", { session: B }), op("lock", "b2", { session: B })),
    put("a2", "plain"),
  );
  assert.deepEqual(get("a2")?.consul, { flags: 0n, holder: A, lockIndex: 0 });
  assert.deepEqual([readConsulHead(state).heldKeys, kv.readCounters(state).leases.count], [4, 0]);
  for (const row of state.scan({ from: new Uint8Array(0), to: undefined, limit: 999 }))
    kv.checkRecord(row);
  const before = revision();
  const expired = { lease: leaseOfSession(B), grant: readConsulSession(state, B)?.grant ?? 0 };
  run(destroy(A));
  run({ kind: "expire-leases", leases: [expired] });
  assert.equal(revision(), before + 2);
  assert.deepEqual(get("a1")?.consul, { flags, holder: "", lockIndex: 1 });
  assert.deepEqual([get("a2")?.modRevision, get("a2")?.consul], [before + 1, undefined]);
  assert.deepEqual([get("b1"), get("b2"), alive()], [undefined, undefined, []]);
  assert.deepEqual([..."ckl"].flatMap(rows), []);
  const { heldKeyBytes, heldKeys, sessions } = readConsulHead(state);
  assert.deepEqual([sessions, heldKeys, heldKeyBytes], [0, 0, 0]);
  assert.equal(run(txn(op("lock", "a1", { session: A }))), "invalid-session");
});

test("K127: a released key keeps its large value without a copy, until no revision needs it", () => {
  const { get, revision, rows, run, state } = cluster(
    create(A),
    txn(op("lock", "k", { session: A }, LARGE)),
    destroy(A),
  );
  const sweep = (): void => {
    run({ kind: "compact", revision: revision() });
    run({ kind: "sweep-history" });
  };
  assert.equal(kv.getRecordAt(state, encodeUtf8("k"), revision() - 1)?.consul?.holder, A);
  sweep();
  assert.deepEqual([get("k")?.value.length, rows("b").length], [LARGE.length, 1]);
  run(put("k"));
  assert.equal(kv.getRecordAt(state, encodeUtf8("k"), revision() - 1)?.value.length, LARGE.length);
  sweep();
  assert.deepEqual([rows("b"), rows("v")], [[], []]);
  assert.equal(kv.readCounters(state).history.bytes, rows("e")[0]?.value.length);
});

const check = (status: Check["status"]): Check => ({
  ...{ id: "c", name: "c", notes: "", type: "manual", target: "", intervalMs: 0, timeoutMs: 0 },
  ...{ method: "", headers: [], body: "", usesTls: false, skipsVerification: false },
  ...{ serverName: "", successesToPass: 0, failuresToWarn: 0, failuresToFail: 0 },
  ...{ removeAfterMs: 0, status, output: "" },
});

test("K128: a session ends with a check that it names, and with its node", () => {
  const set = (status?: Check["status"]): kv.Command => {
    const subject = { node: "n", id: "", service: "" };
    return { kind: "set-check", ...subject, checkId: "c", check: status && check(status) };
  };
  const named = create(A, { nodeChecks: ["c"] });
  const { alive, run, state } = cluster(create(B), create(C, { nodeChecks: [] }));
  assert.equal(run(named), "Missing check 'c' registration");
  assert.equal(run(create(A, { node: "other" })), "Missing node registration");
  for (const end of [set("critical"), set()]) {
    for (const command of [set("passing"), named, set("warning")]) assert.equal(run(command), "ok");
    assert.deepEqual(alive(), [A, B, C]);
    run(end);
    assert.deepEqual(alive(), [B, C]);
  }
  const mark = (to: "restarting" | "down") => {
    const ifVersion = readRegistryNode(state, "n")?.version ?? 0;
    run({ kind: "mark-node", node: "n", ifVersion, state: to, downAtMs: 1, silentMs: 0 });
    return alive();
  };
  assert.deepEqual([mark("restarting"), mark("down")], [[B, C], [C]]);
  assert.equal(run(create(A)), "Check 'serfHealth' is in critical state");
  run({ kind: "remove-node", node: "n", ifVersion: 0, reason: "" });
  assert.deepEqual(alive(), []);
});

test("K129: nobody acquires during a lock delay, which is removed afterwards", () => {
  const delayed = create(A, { behavior: "delete", lockDelayNs: 3_600_000_000_000n });
  const { rows, run } = cluster(delayed, create(B), txn(op("lock", "k", { session: A })));
  const acquire = txn(op("get", "none"), op("lock", "k", { session: B }));
  run(destroy(A), 1_000);
  assert.equal(run(acquire, 60_999), ",lock-delay");
  assert.equal(run(acquire, 61_000), "missing,");
  assert.equal(rows("w").length, 1);
  assert.equal(run(txn(op("lock", "k", { session: B }))), "ok");
  assert.deepEqual(rows("w"), []);
});

test("K130: only its creator uses a session, and others destroy it by their rights to its keys", () => {
  const { secured } = cluster();
  const owner = secured.user("owner", grant("k", "write", "delete"), grant("w", "write"));
  const writer = secured.user("putter", grant("k", "write"));
  const other = secured.user("other", grant("k", "write", "delete"));
  const may = (who: kv.Principal, command: kv.Command): boolean => {
    const outcome = secured.outcome(who, command);
    assert.match(outcome, /^ok$|^permission-denied/);
    return outcome === "ok";
  };
  const lock = (key: string) => txn(op("lock", key, { session: A }));
  assert.ok(may(owner, create(A, { behavior: "delete" })));
  assert.deepEqual([may(other, destroy(A)), may(other, lock("k"))], [false, false]);
  assert.deepEqual([may(owner, lock("w")), may(owner, lock("k"))], [false, true]);
  assert.equal(may(other, txn(op("unlock", "k", { session: A }))), false);
  assert.deepEqual([may(writer, destroy(A)), may(other, destroy(A))], [false, true]);
});

test("K131: operations see each other, and leave one event for each key, or nothing", () => {
  const { get, revision, run, secured, state } = cluster(put("t/a"), put("t/b"), put("u"));
  const before = revision();
  const failing = txn(op("delete", "u"), op("get", "u"), op("cas", "t/a"));
  assert.equal(run(failing), ",missing,other-index");
  assert.deepEqual([run(txn(op("set", "u"))), revision()], ["ok", before]);
  const operations = [
    ...[op("set", "t/c"), op("delete-tree", "t/"), op("cas", "t/b", {}, "1")],
    ...[op("cas", "t/b", { index: before + 1 }, "2"), op("get-tree", "")],
  ];
  const result = secured.apply(ROOT, txn(...operations));
  const listed = result.kind === "consul-txn" ? (result.outcomes.at(-1)?.entries ?? []) : [];
  assert.deepEqual(
    listed.map(({ key, record }) => `${latin1(key)}=${latin1(record.value)}`),
    ["t/b=2", "u=v"],
  );
  assert.deepEqual([get("t/b")?.createRevision, get("t/b")?.version], [before + 1, 1]);
  const [events] = kv.readEvents(state, { revision: before + 1, part: 0 }, 9);
  assert.deepEqual(
    events?.events.map(({ key, kind }) => `${kind} ${latin1(key)}`),
    ["delete t/a", "put t/b"],
  );
});

test("K134: a put with flags needs level 10, wherever it is in a transaction, and keeps the holder", () => {
  const [key, value] = [encodeUtf8("k"), encodeUtf8("v")];
  const flagged = { kind: "put", key, value, lease: 0n, returnPrevious: false, flags: 7n } as const;
  const inner = { kind: "transact", conditions: [], success: [flagged], failure: [] } as const;
  for (const outer of [
    { ...inner, success: [inner] },
    { ...inner, success: [], failure: [inner] },
  ])
    assert.match(new SecuredState(9).outcome(ROOT, outer), /^state-level/);
  const { get } = cluster(create(A), txn(op("lock", "k", { session: A })), inner);
  assert.deepEqual(get("k")?.consul, { flags: 7n, holder: A, lockIndex: 0 });
});

test("K133: an entry of the catalog ends sessions only if all of it takes effect", () => {
  const entry = (status: Check["status"], ...holders: string[]): kv.Command => ({
    kind: "register-entry",
    node: "n",
    external: undefined,
    instance: undefined,
    checks: holders.map((id) => ({ id, service: id, check: check(status) })),
  });
  const { alive, get, run } = cluster(
    entry("passing", ""),
    create(A, { nodeChecks: ["c"] }),
    txn(op("lock", "a", { session: A })),
  );
  assert.match(run(entry("critical", "", "gone")), /no instance "gone"/);
  assert.deepEqual([alive(), get("a")?.consul?.holder], [[A], A]);
  assert.equal(run(entry("critical", "")), "ok");
  assert.deepEqual([alive(), get("a")?.consul?.holder], [[], ""]);
});

const [TIMED, ENDLESS] = ["1", "2"].map(
  (digit) => `${digit.repeat(8)}-0000-0000-0000-000000000000`,
) as [string, string];

test("K128: a reboot ends the sessions of an agent, and those of a member that nobody must renew", () => {
  const aliveAfter = (level: number, owner: string, next: string) => {
    const secured = new SecuredState(level);
    const claim = (session: string, ifVersion: number): kv.Command => {
      const definition = {
        name: "n",
        gossipName: "n",
        address: "10.0.0.1",
        meta: [],
        owner,
        session,
      };
      return { kind: "claim-node", definition, ifVersion };
    };
    const endless = { ...create(ENDLESS), ttlMs: kv.LEASE_TTL_MAX_MS };
    for (const command of [claim("a@1", 0), create(TIMED), endless, claim(next, 2)])
      assert.equal(secured.outcome(ROOT, command), "ok");
    return listConsulSessions(secured.state, {}, 9).sessions.map((each) => each.consulSession.id);
  };
  assert.deepEqual(aliveAfter(11, "", "b@2"), []);
  assert.deepEqual(aliveAfter(11, "member", "b@2"), [TIMED]);
  for (const next of ["b@1", "b"]) assert.deepEqual(aliveAfter(11, "", next), [TIMED, ENDLESS]);
  assert.deepEqual(aliveAfter(10, "", "b@2"), [TIMED, ENDLESS]);
});

test("K151: the registry ends sessions on full disks, but a client's destroy can be refused", () => {
  const locks = Array.from({ length: 10 }, (_, at) => op("lock", `k${at}`, { session: A }));
  const level = { level: 12, members: ["a"] };
  const { alive, get, revision, secured, state } = cluster(
    { kind: "report-state-level", ...level },
    { kind: "raise-state-level", ...level },
    create(A),
    txn(...locks),
  );
  const full = { copyingBytesMax: 0 };
  assert.match(secured.outcome(ROOT, destroy(A), full), /at most 8 keys/);
  secured.apply(ROOT, { kind: "remove-node", node: "n", ifVersion: 0, reason: "" }, full);
  assert.deepEqual([alive(), get("k9")?.value], [[], encodeUtf8("v")]);
  assert.equal(state.counters.history.compactedRevision, revision());
});

test("K151: an entry that ends several sessions and compacts keeps the events of them all", () => {
  const level = { level: 12, members: ["a"] };
  const [key, value] = [encodeUtf8(`${B}0`), encodeUtf8("v")];
  const endAll = (copyingBytesMax: number) => {
    const { revision, rows, secured, state } = cluster(
      { kind: "report-state-level", ...level },
      { kind: "raise-state-level", ...level },
      ...[A, B, C].flatMap((session) => [
        create(session, { behavior: session === B ? "delete" : "release", lockDelayNs: 10n ** 9n }),
        txn(...[0, 1, 2, 3].map((at) => op("lock", `${session}${at}`, { session }))),
      ]),
      { kind: "leased-put", key, value, lease: 0n, ttlMs: 9_000, conditions: [] },
    );
    const next = revision() + 1;
    secured.apply(
      ROOT,
      { kind: "remove-node", node: "n", ifVersion: 0, reason: "" },
      { copyingBytesMax },
    );
    const { history, leases } = state.counters;
    assert.equal(history.compactedRevision >= next, copyingBytesMax === 0);
    const events = kv
      .readEvents(state, { revision: Math.max(next, history.compactedRevision), part: 0 }, 9)
      .flatMap((part) => part.events.map((event) => `${event.kind} ${latin1(event.key)}`));
    return { events, leases, head: readConsulHead(state), rows: [..."cklw"].flatMap(rows) };
  };
  const onFullDisks = endAll(0);
  assert.equal(onFullDisks.events.length, 12);
  assert.deepEqual(onFullDisks, endAll(1_000_000));
});
