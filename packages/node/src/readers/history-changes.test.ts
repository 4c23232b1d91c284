import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeUtf8 } from "@caucus/base";
import {
  applyEnvelope,
  type Command,
  type CommandEnvelope,
  encodeEnvelope,
  PendingState,
  prefixEnd,
} from "@caucus/kv";
import { runInPlace } from "../runtime/readers.ts";
import { type ChangesQuery, FIND_REVISION, LIST_CHANGES } from "./history-changes.ts";

function history(level = 12) {
  const state = new PendingState({ get: () => undefined, scan: () => [] });
  const apply = (command: Command, more: Partial<CommandEnvelope> = {}) =>
    applyEnvelope(state, encodeEnvelope({ command, session: undefined, ...more }));
  const raise = (level: number) => {
    apply({ kind: "report-state-level", level, members: ["a"] });
    apply({ kind: "raise-state-level", level, members: ["a"] });
  };
  raise(level);
  return {
    apply,
    raise,
    put: (key: string, dateMs = 0, principal?: CommandEnvelope["principal"]) =>
      apply(putOf(key), { dateMs, principal }),
    at: (dateMs: number) => runInPlace(FIND_REVISION, state, { dateMs }).revision,
    datedFrom: (from: number) => runInPlace(FIND_REVISION, state, { dateMs: 0, from }).revision,
    page: (prefix: string, more: Partial<ChangesQuery> = {}) =>
      runInPlace(LIST_CHANGES, state, { range: rangeOf(prefix), ...more }),
  };
}

const putOf = (key: string) =>
  ({ kind: "put", key: encodeUtf8(key), value: encodeUtf8("v") }) as const;
const rangeOf = (prefix: string) => ({
  from: encodeUtf8(prefix),
  to: prefixEnd(encodeUtf8(prefix)),
});

test("K170: from level 12, a revision has its date and its own user", () => {
  const { at, datedFrom, page, put, raise } = history(11);
  put("a", 1_000, { kind: "root" });
  assert.throws(() => at(1_000), /only from state level 12, and this is level 11/);
  raise(12);
  put("a", 2_000, { kind: "root" });
  put("a", 1_900);
  put("a", 3_000, { kind: "jwt", name: "ünï", roles: ["writer"], expiresAtMs: 9_000 });
  assert.deepEqual(
    page("a").revisions.map(({ dateMs, revision, user }) => `${revision} ${dateMs} ${user}`),
    ["2 0 ", "3 2000 root", "4 2000 ", "5 3000 jwt:ünï"],
  );
  assert.deepEqual([2_000, 2_999, 3_000, 99_000].map(at), [4, 4, 5, 5]);
  assert.throws(() => at(1_999), /earliest time is 1970-01-01T00:00:02.000Z, that of revision 3/);
  assert.deepEqual([1, 3, 4, 5].map(datedFrom), [3, 3, 4, 5]);
  assert.throws(() => datedFrom(6), { code: "compacted" });
});

test("K170: once a wrong date is put right, the earlier revisions have none", () => {
  const { at, page, put } = history();
  for (const dateMs of [1_000, 4e12, 2_000, 3_000]) put("a", dateMs);
  assert.deepEqual(
    page("").revisions.map(({ dateMs }) => dateMs),
    [0, 0, 2_000, 3_000],
  );
  assert.deepEqual([2_500, 5e12].map(at), [4, 5]);
  assert.throws(() => at(1_500), /that of revision 4/);
});

test("what is compacted has no time and no changes, although it is not swept yet", () => {
  const { apply, at, page, put } = history();
  for (const dateMs of [1_000, 2_000, 3_000]) put("a", dateMs);
  apply({ kind: "compact", revision: 3 });
  assert.throws(() => at(1_000), { code: "compacted", oldestRevision: 3 });
  assert.throws(() => page("a", { from: { revision: 2, part: 0 } }), { code: "compacted" });
  assert.deepEqual(
    page("a").revisions.map(({ revision }) => revision),
    [3, 4],
  );
});

test("pages have each change of a wide or a narrow range once, also within a large revision", () => {
  const { apply, page } = history();
  for (const first of [1_000, 2_000, 3_000])
    apply({
      kind: "batch",
      operations: Array.from({ length: 1_000 }, (_, n) => putOf(`k/${first + n}`)),
    });
  apply({ kind: "delete-range", ...rangeOf("k/") });
  for (const [prefix, count] of [
    ["k/", 6_000],
    ["k/3999", 2],
    ["none", 0],
  ] as const) {
    const seen: string[] = [];
    let from: ChangesQuery["from"];
    do {
      const { next, revisions } = page(prefix, { from });
      const changes = revisions.flatMap(({ changes }) =>
        changes.map(({ key, kind }) => `${kind} ${key}`),
      );
      assert.ok(changes.length <= 1_000);
      seen.push(...changes);
      from = next;
    } while (from);
    assert.deepEqual([seen.length, new Set(seen).size], [count, count]);
  }
});
