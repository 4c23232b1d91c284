import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeUtf8 } from "@caucus/base";
import {
  type Command,
  isSwept,
  prefixEnd,
  readCounters,
  readEvents,
  readSpaceUse,
} from "../src/index.ts";
import { recordKind } from "../src/model/key-layout.ts";
import { grant, put, ROOT, SecuredState } from "./secured-state.ts";

const TIGHT = { copyingBytesMax: 25_000 };
const FULL = { copyingBytesMax: 0, compactingBytesMax: 25_000 };
const MEMBER = { kind: "member" } as const;
const NAMES = Array.from({ length: 20 }, (_, at) => `${10 + at}`);

const rangeOf = (prefix: string) => ({
  from: encodeUtf8(prefix),
  to: prefixEnd(encodeUtf8(prefix)),
});
const deletion = (prefix: string): Command => ({ kind: "delete-range", ...rangeOf(prefix) });

/** Leases 1 and 2 have twenty keys each, under `1/` and `2/`. */
function filled(level = 12, valueBytes = 1_000): SecuredState {
  const secured = new SecuredState(level);
  for (const lease of [1n, 2n]) {
    secured.apply(ROOT, { kind: "grant-lease", lease, ttlMs: 5_000 });
    for (const name of NAMES) {
      const written = put(`${lease}/${name}`, "x".repeat(valueBytes));
      secured.apply(ROOT, {
        ...written,
        kind: "leased-put",
        lease,
        ttlMs: undefined,
        conditions: [],
      });
    }
  }
  return secured;
}

function countOf({ state }: SecuredState, kind: string): number {
  return state.changes().filter(({ key, value }) => value && recordKind(key) === kind).length;
}

test("K150: each kind of deletion that does not fit changes nothing, and says how many keys would", () => {
  const deletes = NAMES.map((name) => ({ kind: "delete", key: encodeUtf8(`1/${name}`) }) as const);
  const tree = { ...put("1/", ""), verb: "delete-tree", flags: 0n, index: 0, session: "" } as const;
  const range = { kind: "delete", keys: rangeOf("1/"), returnPrevious: false } as const;
  const commands: readonly Command[] = [
    deletion("1/"),
    { kind: "batch", operations: deletes },
    { kind: "transact", conditions: [], success: [range], failure: [] },
    { kind: "consul-txn", operations: [tree] },
    { kind: "end-lease", lease: 1n, expiredGrant: undefined },
  ];
  const secured = filled();
  const before = secured.state.changes();
  for (const command of commands) {
    assert.match(secured.outcome(ROOT, command, TIGHT), /at most 11 keys/);
    assert.deepEqual(secured.state.changes(), before);
    assert.equal(filled(11).outcome(ROOT, command, TIGHT), "ok");
  }
  assert.equal(
    secured.outcome(ROOT, { kind: "batch", operations: deletes.slice(0, 11) }, TIGHT),
    "ok",
  );
});

test("K150: entries with the same stamp share its space, but a few keys can always be deleted", () => {
  const secured = filled();
  assert.equal(secured.outcome(ROOT, deletion("1/1"), TIGHT), "ok");
  assert.match(secured.outcome(ROOT, deletion("1/2"), TIGHT), /at most 8 keys/);
  assert.equal(secured.outcome(ROOT, deletion("1/20"), FULL), "ok");
  assert.equal(readCounters(secured.state).history.compactedRevision, 0);
});

test("K150: a session repeats its first answer, whatever the later stamp", () => {
  const secured = filled();
  const opened = secured.apply(ROOT, { kind: "open-session" });
  assert.ok(opened.kind === "session");
  const tag = (sequence: number) => ({
    session: { session: opened.session, sequence, lowestUnanswered: 1 },
  });
  for (const stamps of [TIGHT, {}])
    assert.match(secured.outcome(ROOT, deletion("1/"), { ...stamps, ...tag(1) }), /at most 11/);
  const first = secured.apply(ROOT, deletion("1/"), { ...FULL, ...tag(2) });
  assert.deepEqual(secured.apply(ROOT, deletion("1/"), { ...TIGHT, ...tag(2) }), first);
});

for (const valueBytes of [1_000, 2_000]) {
  test(`K151: while puts are refused, the right to compact deletes values of ${valueBytes} bytes`, () => {
    const secured = filled(12, valueBytes);
    const { state } = secured;
    const user = secured.user("plain", grant("", "delete"));
    assert.match(secured.outcome(user, deletion("1/"), FULL), /at most 8 keys/);
    assert.match(
      secured.outcome(ROOT, deletion("1/"), { ...FULL, compactingBytesMax: 1 }),
      /at most 8/,
    );
    secured.role("plain", [grant("", "delete")], { rights: ["history:compact"] });
    assert.equal(secured.outcome(user, deletion("1/"), FULL), "ok");
    const { history, revision } = state.counters;
    assert.deepEqual(
      [history.compactedRevision, readSpaceUse(state).compactingRevision],
      [revision, revision],
    );
    assert.equal(readEvents(state, { revision, part: 0 }, 9)[0]?.events.length, 20);
    if (valueBytes === 1_000) assert.equal(countOf(secured, "version"), 0);

    secured.apply(ROOT, deletion("2/"), FULL);
    while (!isSwept(state.counters.history)) secured.apply(MEMBER, { kind: "sweep-history" });
    assert.equal(countOf(secured, "version") + countOf(secured, "largeValue"), 0);
    const events = state
      .changes()
      .filter(({ key, value }) => value && recordKind(key) === "events");
    assert.deepEqual(
      events.map(({ value }) => value?.length),
      [state.counters.history.bytes],
    );
  });
}

test("K151: an expiry is never refused, and compacts no events of its own entry", () => {
  const secured = filled();
  const revision = secured.state.counters.revision + 1;
  const leases = [1, 2].map((number) => ({ lease: BigInt(number), grant: number }));
  const result = secured.apply(MEMBER, { kind: "expire-leases", leases }, TIGHT);
  assert.deepEqual(result, { kind: "done", revision, count: 1, previous: undefined });
  assert.equal(secured.state.counters.history.compactedRevision, revision);
  assert.deepEqual([countOf(secured, "data"), countOf(secured, "version")], [20, 0]);
});
