/** What the state records at the removal of a node, and who gets it back. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeUtf8 } from "@caucus/base";
import { HEAD_KEY, readInstance } from "../src/core/registry/registry-records.ts";
import { REMOVAL_LIMITS, readRemoval } from "../src/core/registry/removal-records.ts";
import {
  backupPages,
  checkRecord,
  FEED_START,
  type NodeDefinition,
  type RegistryCommand,
  readFeedPage,
  readOldestRemoval,
  readRegistryHead,
  readRegistryNode,
  restoreState,
} from "../src/index.ts";
import { registryKey } from "../src/model/key-layout.ts";
import { HEAD_RECORD } from "../src/wire/registry-codec.ts";
import { claim, register, ttl } from "./registry-commands.ts";
import { grant, ROOT, SecuredState } from "./secured-state.ts";

const remove = (node: string, ifVersion = 0) =>
  ({ kind: "remove-node", node, ifVersion, reason: "" }) as const;

function restore(more: Partial<NodeDefinition> = {}): RegistryCommand {
  const own = { name: "a", address: "10.0.0.1", session: "s", owner: "token:one" };
  return { kind: "restore-node", definition: { ...own, meta: [], gossipName: "a", ...more } };
}

/** The token `one`, which may register nothing, speaks for the node `a`. A client has filled that. */
function filled(level = 16) {
  const secured = new SecuredState(level);
  const { state } = secured;
  const run = (command: RegistryCommand, dateMs = 1_000) =>
    assert.equal(secured.outcome(ROOT, command, { dateMs }), "ok");
  secured.role("nodes", [], { rights: ["registry:node"] });
  const [one, two] = [secured.token("one", ["nodes"]), secured.token("two", ["nodes"])];
  const client = secured.user("client", grant("web", "register"));
  run(claim("a", 0, "token:one"));
  assert.equal(secured.outcome(client, register("a", "w", "web", { checks: [ttl("c")] })), "ok");
  run({ kind: "set-maintenance", node: "a", id: "w", service: "web", reason: "repairs" });
  run({ kind: "set-maintenance", node: "a", id: "", service: "", reason: "moving" });
  run({ kind: "set-check", node: "a", id: "", service: "", checkId: "n", check: ttl("n") });
  const held = () => {
    const [node, instance] = [readRegistryNode(state, "a"), readInstance(state, "a", "w")];
    const { instances, nodes } = readRegistryHead(state);
    const web = instance && { ...instance, createIndex: 0, modifyIndex: 0 };
    return [node?.maintenance, node?.checks, node?.instances, web, instances, nodes];
  };
  const version = () => readRegistryNode(state, "a")?.version ?? assert.fail();
  const mark = (to: "down" | "restarting") =>
    run({
      kind: "mark-node",
      node: "a",
      ifVersion: version(),
      state: to,
      downAtMs: 1,
      silentMs: 0,
    });
  const rows = () =>
    state.scan({ from: registryKey("removal", ""), to: encodeUtf8("s"), limit: 1_000_000 });
  return { before: held(), client, held, mark, one, rows, run, secured, state, two, version };
}

const EMPTY = [undefined, [], 0, undefined, 0, 1];

test("K201: a node's token gets back what the removal took, once, and can register nothing else", () => {
  const { before, client, held, one, rows, run, secured, state } = filled();
  run(remove("a"));
  assert.equal(rows().length, 4);
  for (const row of rows()) checkRecord(row);
  assert.equal(readFeedPage(state, FEED_START)?.rows.length, 1, "a copy has only the name web");
  // A revocation removes no instance, so it makes no difference here either.
  secured.apply(ROOT, { kind: "delete-auth-record", table: "token", name: client.id });
  assert.equal(secured.outcome(one, restore()), "ok");
  assert.deepEqual([held(), rows()], [before, []]);
  assert.match(secured.outcome(one, register("a", "x", "web")), /^permission-denied/);
  assert.match(secured.outcome(ROOT, register("a", "x", "db", { checks: [ttl("c")] })), /taken/);

  run({ kind: "deregister-instance", node: "a", id: "w", service: "web", reason: "" });
  const { index } = readRegistryHead(state);
  assert.equal(secured.outcome(one, restore()), "ok");
  assert.equal(readRegistryHead(state).index, index);
});

test("K201: whoever else takes the name gets nothing, and ends the record", () => {
  for (const [by, command] of [
    ["two", restore({ owner: "token:two" })],
    ["one", restore({ address: "10.0.0.2" })],
    ["one", claim("a", 0, "token:one")],
    ["root", claim("a", 0, "", "")],
  ] as const) {
    const { held, one, rows, run, secured, two } = filled();
    run(remove("a"));
    assert.equal(secured.outcome({ one, two, root: ROOT }[by], command), "ok");
    assert.deepEqual([held(), rows()], [EMPTY, []]);
  }
});

test("K201: a token that is not the node's, or no longer valid, restores nothing", () => {
  const { client, one, rows, run, secured, two } = filled();
  run(remove("a"));
  const recorded = rows();
  assert.match(secured.outcome(two, restore()), /^permission-denied/);
  assert.match(secured.outcome(client, restore({ owner: "token:client" })), /^permission-denied/);
  assert.match(secured.outcome(one, restore({ session: "" })), /^invalid/);
  secured.apply(ROOT, { kind: "delete-auth-record", table: "token", name: one.id });
  assert.match(secured.outcome(one, restore()), /^invalid-credential/);
  assert.deepEqual(rows(), recorded);
});

test("K201: a later process gets the record only of a node that was up", () => {
  for (const was of ["up", "restarting", "down"] as const)
    for (const session of ["s", "later"]) {
      const { before, held, mark, run, state } = filled();
      if (was !== "up") mark(was);
      run(remove("a"));
      run(restore({ session }));
      assert.deepEqual(held(), was === "up" || session === "s" ? before : EMPTY);
      assert.equal(readRegistryNode(state, "a")?.state, "up");
    }
});

test("K201: a full registry refuses the return, and keeps the record", () => {
  for (const full of [{ instances: 100_000 }, { nodes: 15_000 }]) {
    const { before, held, one, run, secured, state } = filled();
    run(remove("a"));
    const head = readRegistryHead(state);
    state.put(HEAD_KEY, HEAD_RECORD.encode({ ...head, ...full }));
    assert.match(secured.outcome(one, restore()), /^quota: .*limit/);
    state.put(HEAD_KEY, HEAD_RECORD.encode(head));
    run(restore());
    assert.deepEqual(held(), before);
  }
});

test("K200: nothing is recorded below level 16, of an external node, or of one that leaves", () => {
  const old = filled(15);
  old.run(remove("a"));
  assert.match(old.secured.outcome(old.one, restore()), /^state-level/);
  const leaving = filled();
  leaving.run(remove("a", leaving.version()));
  for (const command of [claim("far", 0, "", ""), register("far", "x", "db"), remove("far")])
    leaving.run(command);
  const late = filled();
  const version = late.version();
  late.run(remove("a"));
  late.run(remove("a", version));
  assert.deepEqual([old.rows(), leaving.rows(), late.rows()], [[], [], []]);
});

test("K200: a record outlasts repeated removals and a restore from a backup", () => {
  const { before, held, mark, rows, run, state, version } = filled();
  mark("down");
  const ofLeader = remove("a", version());
  for (const command of [ofLeader, ofLeader, remove("a")]) run(command);
  const all = [...state.scan({ from: Uint8Array.of(0), to: undefined, limit: 1_000 })];
  const [get, scan] = [state.get.bind(state), state.scan.bind(state)];
  const pages = [...backupPages({ get, scan, next: () => all.splice(0), close() {} })];
  const saved = pages.flatMap(({ records }) => records).filter(({ key }) => key[0] === 0x72);
  assert.deepEqual(saved.slice(-4), rows());
  restoreState(state, { origin: "old", nowMs: 0, revokesTokens: false });
  run(restore());
  assert.deepEqual(held(), before);
});

test("K202: the leader's removal ends a record after 72 hours, and no sooner", () => {
  const { mark, rows, run, version } = filled();
  mark("down");
  const ofLeader = remove("a", version());
  run(ofLeader);
  run(ofLeader, 999 + 72 * 3_600_000);
  assert.equal(rows().length, 4);
  run(ofLeader, 1_000 + 72 * 3_600_000);
  assert.deepEqual(rows(), []);
});

test("K202: the oldest records make room, and a node that is too large gets none", () => {
  const { rows, run, state } = filled();
  const tags = Array.from({ length: 8 }, () => "t".repeat(16_000));
  const removeLarge = (node: string, instances: number, dateMs: number) => {
    run(claim(node));
    for (let at = 0; at < instances; at++) run(register(node, `i${at}`, "db", { tags }));
    run(remove(node), dateMs);
  };
  run(remove("a"));
  removeLarge("huge", 33, 10_000);
  assert.deepEqual([readRemoval(state, "huge"), rows().length], [undefined, 4]);
  // The names sort the other way than the dates.
  for (const [at, node] of [..."zyxwvutsrqponmlkj"].entries())
    removeLarge(node, 32, 20_000 * (at + 1));
  assert.deepEqual([readRemoval(state, "a"), readRemoval(state, "z")], [undefined, undefined]);
  assert.equal(readOldestRemoval(state)?.node.name, "y");
  assert.equal(rows().length, 16 * 34 + 1);
  assert.ok(rows().reduce((sum, { value }) => sum + value.length, 0) <= REMOVAL_LIMITS.totalBytes);
});
