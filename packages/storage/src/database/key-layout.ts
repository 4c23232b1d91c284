import type { LogIndex } from "@caucus/raft";

/** The key layout of the database (see docs/wire/storage.md). */
export const DATABASE_FORMAT = 1;

/** Column family for the hard state, the start of the log and the entries. */
export const LOG_COLUMN = "log";
/** Column family for the replicated state, in all its generations. */
export const STATE_COLUMN = "state";

/**
 * Key of the only record about the database itself. It sorts before all entries of the log column.
 */
export const META_KEY: Uint8Array = Uint8Array.of(0x00);
/** Key to write when a sync is requested but there is nothing else to write. */
export const SYNC_KEY: Uint8Array = Uint8Array.of(0x00, 0x01);
const ENTRY_PREFIX = 0x01;

/** Bounds of all entries. */
export const ENTRIES_FROM: Uint8Array = entryKey(0);
export const ENTRIES_TO: Uint8Array = Uint8Array.of(ENTRY_PREFIX + 1);

/** The index is big-endian, so that byte order equals log order. */
export function entryKey(index: LogIndex): Uint8Array {
  const key = new Uint8Array(9);
  key[0] = ENTRY_PREFIX;
  setU32(key, 1, Math.floor(index / 0x100000000));
  setU32(key, 5, index);
  return key;
}

export function entryIndex(key: Uint8Array): LogIndex {
  const view = new DataView(key.buffer, key.byteOffset, key.byteLength);
  return view.getUint32(1) * 0x100000000 + view.getUint32(5);
}

export const GENERATION_PREFIX_BYTES = 4;

/** Returns the first key of a generation. The generation ends where the next one begins. */
export function generationKey(generation: number): Uint8Array {
  return stateKey(generation, NOTHING);
}

const NOTHING = new Uint8Array(0);

export function stateKey(generation: number, key: Uint8Array): Uint8Array {
  return prefix(new Uint8Array(GENERATION_PREFIX_BYTES + key.length), generation, key);
}

/** For one read. V8 would give a small key memory of its own when native code asks for its bytes. */
export function pooledStateKey(generation: number, key: Uint8Array): Uint8Array {
  return prefix(Buffer.allocUnsafe(GENERATION_PREFIX_BYTES + key.length), generation, key);
}

function prefix(prefixed: Uint8Array, generation: number, key: Uint8Array): Uint8Array {
  setU32(prefixed, 0, generation);
  prefixed.set(key, GENERATION_PREFIX_BYTES);
  return prefixed;
}

/** Bounds of all generations: the lowest key, and the end of the highest usable generation. */
export const STATE_FROM: Uint8Array = generationKey(0);
export const STATE_TO: Uint8Array = generationKey(0xffffffff);

/** The lowest 32 bits, big-endian. A DataView would first move the key off V8's heap. */
function setU32(key: Uint8Array, at: number, value: number): void {
  key[at] = value >>> 24;
  key[at + 1] = value >>> 16;
  key[at + 2] = value >>> 8;
  key[at + 3] = value;
}
