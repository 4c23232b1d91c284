/** Consul's sessions beside a deletion in slices, against a second state that deletes at once. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeUtf8 } from "@caucus/base";
import * as fc from "fast-check";
import { readConsulSession } from "../src/core/consul/session-records.ts";
import { readRegistryNode } from "../src/core/registry/registry-records.ts";
import { type Command, getRecord, openDeletion } from "../src/index.ts";
import { leaseOfSession } from "../src/model/consul-command.ts";
import { put, SecuredState } from "./secured-state.ts";
import { causeOf, contentOf, deletion, SlicingState } from "./slicing-state.ts";

const IDS = ["a", "b"].map((digit) => `${digit.repeat(8)}-0000-0000-0000-000000000000`);
const [A = "", B = ""] = IDS;
const KEYS = ["a", "b/1", "b/2", "b/3", "b/4", "b/5", "c", "d"];

const CLAIM: Command = {
  kind: "claim-node",
  definition: {
    name: "n",
    gossipName: "n",
    session: "s",
    owner: "",
    address: "10.0.0.1",
    meta: [],
  },
  ifVersion: 0,
};

function create(id: string, behavior: "release" | "delete"): Command {
  const checks = { nodeChecks: ["serfHealth"], serviceChecks: [] };
  const session = { id, name: "", node: "n", behavior, lockDelayNs: 10n ** 9n, ttl: "", ...checks };
  return { kind: "create-consul-session", session, ttlMs: 20_000 };
}

function acquire(session: string, ...keys: string[]): Command {
  const operations = keys.map((key) => {
    const bytes = { key: encodeUtf8(key), value: encodeUtf8("v") };
    return { verb: "lock", flags: 0n, index: 0, session, ...bytes } as const;
  });
  return { kind: "consul-txn", operations };
}

function markDown({ state }: SecuredState): Command {
  const ifVersion = readRegistryNode(state, "n")?.version ?? 0;
  return { kind: "mark-node", node: "n", ifVersion, state: "down", downAtMs: 1, silentMs: 0 };
}

test("K196: a session ends beside an open deletion, as it would after one at once", async () => {
  const anyId = fc.constantFrom(...IDS);
  const anyBehavior = fc.constantFrom("release", "delete" as const);
  const anyEnd = fc.oneof(
    fc.constant("down" as const),
    anyId.map((id): Command => ({ kind: "destroy-consul-session", id })),
    anyId.map(
      (id): Command => ({ kind: "end-lease", lease: leaseOfSession(id), expiredGrant: undefined }),
    ),
  );
  const anyLater = fc.oneof(
    fc.integer({ min: 1, max: 2 }),
    fc.tuple(anyId, anyBehavior).map(([id, behavior]) => create(id, behavior)),
    anyId.map((id): Command => ({ kind: "grant-lease", lease: leaseOfSession(id), ttlMs: 5_000 })),
    fc.tuple(anyId, fc.constantFrom(...KEYS)).map(([id, key]) => acquire(id, key)),
  );
  const holders = fc.tuple(...KEYS.map(() => fc.constantFrom(A, B, "")));
  const steps = fc.array(fc.oneof(anyEnd, anyLater), { minLength: 2, maxLength: 10 });
  const property = fc.property(anyBehavior, holders, steps, (behavior, held, all) => {
    const [sliced, model] = [new SlicingState([], 15), new SecuredState(15)];
    const filling = KEYS.map((key, at) => (held[at] ? acquire(held[at], key) : put(key)));
    for (const command of [
      CLAIM,
      create(A, behavior),
      create(B, "release"),
      ...filling,
      deletion("b/"),
    ]) {
      sliced.send(command);
      model.apply(undefined, command);
    }
    assert.ok(openDeletion(sliced.state));
    for (const step of all) {
      if (typeof step === "number") {
        sliced.slice(step);
        continue;
      }
      const command = step === "down" ? markDown(model) : step;
      const result = sliced.send(command);
      if (causeOf(result) === "touches") assert.match(command.kind, /^create|^grant|^consul-txn/);
      else assert.deepEqual(result, model.apply(undefined, command));
    }
    sliced.finish();
    assert.deepEqual(contentOf(sliced), contentOf(model));
  });
  await fc.assert(property, { numRuns: 300 });
});

test("K196: a node goes down beside an open deletion, also with many held keys and no disk space", () => {
  const names = (prefix: string) =>
    Array.from({ length: 1_200 }, (_, at) => `${prefix}${1_000 + at}`);
  const sliced = new SlicingState();
  for (const command of [CLAIM, create(A, "release")]) sliced.send(command);
  for (const key of ["a", "b/", "c"].flatMap(names)) sliced.send(acquire(A, key));
  assert.equal(causeOf(sliced.send(deletion("b/"))), "begun");
  assert.equal(causeOf(sliced.send(markDown(sliced), { copyingBytesMax: 0 })), "ok");
  assert.equal(readConsulSession(sliced.state, A), undefined);
  for (const key of ["a", "c"].flatMap(names))
    assert.equal(getRecord(sliced.state, encodeUtf8(key))?.consul?.holder, "");
  assert.equal(sliced.state.counters.history.compactedRevision, 0);
});

test("K191: below state level 15, the end of a session waits for its keys", () => {
  const sliced = new SlicingState([], 14);
  const commands = [CLAIM, create(A, "release"), acquire(A, "b/1", "b/2", "b/3"), deletion("b/")];
  for (const command of commands) sliced.send(command);
  assert.equal(causeOf(sliced.send(markDown(sliced))), "touches");
});
