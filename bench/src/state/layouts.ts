/**
 * Two ways to store a history (docs/design/state.md), both reduced to their reads and writes of the
 * store. All keys have one length, so none needs escaping. A record is the revision of its put, and
 * the value.
 */
import assert from "node:assert/strict";
import type { StateChange, StateReader } from "@caucus/kv";

export interface Layout {
  put(store: StateReader, key: Buffer, value: Buffer, revision: number): readonly StateChange[];
  get(store: StateReader, key: Buffer): Uint8Array;
  /** The values that `count` revisions wrote, from `first` on. */
  replay(store: StateReader, first: number, count: number): readonly Uint8Array[];
}

const REVISION_BYTES = 8;

/** What Caucus does with small values. */
export const MOVED: Layout = {
  put(store, key, value, revision) {
    const at = bytesOf(revision);
    const before = store.get(row("d", key));
    return [
      { key: row("d", key), value: Buffer.concat([at, value]) },
      { key: row("e", at), value: key },
      ...(before === undefined ? [] : [{ key: row("v", key, at), value: before }]),
    ];
  },
  get: (store, key) => found(store.get(row("d", key))).subarray(REVISION_BYTES),
  replay: (store, first, count) =>
    store
      .scan({ from: row("e", bytesOf(first)), to: row("f"), limit: count })
      .map((event, more) => {
        const current = found(store.get(row("d", event.value)));
        const isCurrent = bytesOf(first + more).equals(current.subarray(0, REVISION_BYTES));
        const later = { from: row("v", event.value, bytesOf(first + more + 1)), to: row("w") };
        const record = isCurrent ? current : store.scan({ ...later, limit: 1 })[0]?.value;
        return found(record).subarray(REVISION_BYTES);
      }),
};

/** Each version is written once, and is the event too. `v` finds it for a read at a revision. */
export const WRITTEN_ONCE: Layout = {
  put(store, key, value, revision) {
    const at = bytesOf(revision);
    // A put needs the head of the old record, for the version.
    store.get(row("d", key));
    return [
      { key: row("d", key), value: at },
      { key: row("e", at), value: Buffer.concat([Buffer.of(key.length), key, value]) },
      { key: row("v", key, at), value: Buffer.alloc(0) },
    ];
  },
  get: (store, key) => valueIn(found(store.get(row("e", found(store.get(row("d", key))))))),
  replay: (store, first, count) =>
    store
      .scan({ from: row("e", bytesOf(first)), to: row("f"), limit: count })
      .map(({ value }) => valueIn(value)),
};

function valueIn(version: Uint8Array): Uint8Array {
  return version.subarray(1 + Number(version[0]));
}

function row(table: string, ...parts: readonly Uint8Array[]): Buffer {
  return Buffer.concat([Buffer.from(table), ...parts]);
}

function bytesOf(revision: number): Buffer {
  const bytes = Buffer.alloc(REVISION_BYTES);
  bytes.writeBigUInt64BE(BigInt(revision));
  return bytes;
}

function found(bytes: Uint8Array | undefined): Uint8Array {
  assert.ok(bytes !== undefined);
  return bytes;
}
