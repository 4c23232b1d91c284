import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32, createSeededRng, encodeUtf8, nextInteger } from "@caucus/base";
import { applyEnvelope } from "../src/core/apply.ts";
import { PendingState } from "../src/core/pending-state.ts";
import { encodeEnvelope } from "../src/index.ts";
import { ChangeMap } from "../src/model/change-set.ts";
import type { Command } from "../src/model/command.ts";
import { PackedChanges } from "../src/model/packed-changes.ts";
import type { KeyOperation } from "../src/model/txn.ts";
import { encodeResult } from "../src/wire/result-codec.ts";
import { MapStateStore } from "./map-state-store.ts";

test("K117: packed changes read like those in a map, in whatever order they come", () => {
  const rng = createSeededRng(1);
  const draw = (below: number): number => nextInteger(rng, below);
  const anyKey = (): Uint8Array =>
    Uint8Array.from({ length: draw(5) }, (_, at) => (at === 0 ? 255 * draw(2) : 5 * draw(52)));
  const [packed, map] = [new PackedChanges(), new ChangeMap()];
  for (let step = 0; step < 8_000; step++) {
    const bytes = step % 2_000 === 0 ? 300_000 : draw(100);
    const value = draw(3) === 0 ? undefined : new Uint8Array(bytes).fill(step);
    const change = { key: anyKey(), value };
    for (const each of [packed, map]) each.set(change);
    const key = anyKey();
    assert.deepEqual(packed.get(key), map.get(key));
    if (step % 400 !== 399) continue;
    const range = { from: key, to: draw(4) === 0 ? undefined : anyKey() };
    assert.deepEqual([...packed.between(range)], [...map.between(range)]);
  }
  assert.deepEqual([...packed], [...map.between({ from: new Uint8Array(0), to: undefined })]);
  assert.equal(packed.size, map.size);
});

const KEYS = 3_000;
const ALL = range("k/", "k0");

function range(from: string, to: string): { from: Uint8Array; to: Uint8Array } {
  return { from: encodeUtf8(from), to: encodeUtf8(to) };
}

function txn(...success: KeyOperation[]): Command {
  return { kind: "transact", conditions: [], success, failure: [] };
}

function put(key: string, valueBytes: number, lease: bigint): KeyOperation {
  const value = new Uint8Array(valueBytes).fill(1);
  return { kind: "put", key: encodeUtf8(key), value, lease, returnPrevious: false };
}

function remove(keys: typeof ALL, returnPrevious = false): KeyOperation {
  return { kind: "delete", keys, returnPrevious };
}

/** Keys of two leases and of none, among them claims to locks, long keys and values that lie apart. */
function filling(level: number): Command[] {
  const puts = Array.from({ length: KEYS }, (_, place) => {
    const lease = place % 10 === 0 ? 0n : place % 10 === 1 ? 8n : 7n;
    const name = place > 2_500 ? `k/${place}`.padEnd(300, "k") : `k/${place}`;
    const key = place % 50 < 3 ? `k/${place - (place % 50)}/${lease}` : name;
    return put(key, place % 97 === 0 ? 200_000 : place % 40, lease);
  });
  return [
    { kind: "report-state-level", level, members: ["a"] },
    { kind: "raise-state-level", level, members: ["a"] },
    ...[7n, 8n].map((lease) => ({ kind: "grant-lease", lease, ttlMs: 60_000 }) as const),
    ...Array.from({ length: 6 }, (_, page) => txn(...puts.slice(500 * page, 500 * page + 500))),
  ];
}

const QUOTA: Command = { kind: "set-quota", prefix: ALL.from, bytesMax: 0, keysMax: 1e6 };
const REVOKE: Command = { kind: "end-lease", lease: 7n, expiredGrant: undefined };
const COUNT = { kind: "get", keys: ALL, returns: "count", limit: 0, revision: undefined } as const;

/** Each is one batch. */
const BATCHES: readonly (readonly Command[])[] = [
  [
    txn(put("k/1", 5, 8n), put("z", 5, 7n)),
    { kind: "delete-range", ...ALL },
    txn(put("k/2", 1, 7n)),
  ],
  [QUOTA, REVOKE, txn(remove(ALL))],
  [
    QUOTA,
    QUOTA,
    txn(put("a/8", 1, 8n), remove(range("k/2", "k/3")), COUNT, remove(ALL), put("z", 1, 7n)),
  ],
  [txn(remove(ALL, true)), txn(remove(range("k/1", "k/2"), true)), REVOKE],
];

/** Of the results and the stored bytes. */
function digestsAt(level: number): number[] {
  const apply = (state: PendingState, command: Command): Uint8Array => {
    const outcome = applyEnvelope(state, encodeEnvelope({ command, session: undefined }));
    return outcome.kind === "applied" ? encodeResult(outcome.result) : assert.fail(outcome.message);
  };
  const fill = new PendingState(new MapStateStore());
  for (const command of filling(level)) apply(fill, command);
  return BATCHES.map((batch) => {
    const state = new PendingState(fill);
    let digest = batch.reduce((sum, command) => crc32(apply(state, command), sum), 0);
    assert.ok(state.isPacked);
    for (const { key, value } of state.scan({
      from: new Uint8Array(0),
      to: undefined,
      limit: 1e6,
    })) {
      digest = crc32(value, crc32(key, digest));
    }
    return digest;
  });
}

test("K4 K117: large deletions give the results and bytes that they give in 0.2.0", () => {
  assert.deepEqual(digestsAt(8), [2896291489, 898349749, 1768844252, 1790942935]);
});
