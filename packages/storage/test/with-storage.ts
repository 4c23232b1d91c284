import type { StateRecord, StateSnapshot } from "@caucus/kv";
import { type EngineName, type OpenedStorage, openStorage } from "@caucus/storage";
import { temporaryDirectory } from "./child-process.ts";
import { batch, settled } from "./harness.ts";

export async function inDirectory(body: (directory: string) => Promise<void>): Promise<void> {
  const directory = await temporaryDirectory();
  try {
    await body(directory.path);
  } finally {
    await directory.remove();
  }
}

type Body = (storage: OpenedStorage) => Promise<void> | void;

export async function whileOpen(engine: EngineName, directory: string, body: Body): Promise<void> {
  const storage = await openStorage({ directory, engine, label: 1 });
  try {
    await body(storage);
  } finally {
    await storage.close();
  }
}

export function withStorage(engine: EngineName, body: Body): Promise<void> {
  return inDirectory((directory) => whileOpen(engine, directory, body));
}

/** Makes all writes durable, so that reads come from the database. */
export function flush({ logStore }: OpenedStorage): Promise<void> {
  return settled((done) => logStore.write(batch({}), done));
}

/** Returns `count` records in key order, whose values are filled with the byte `fill`. */
export function records(count: number, valueBytes: number, fill: number): StateRecord[] {
  const value = new Uint8Array(valueBytes).fill(fill);
  return Array.from({ length: count }, (_, at) => ({ key: Uint8Array.of(1, at >> 8, at), value }));
}

export function restOf(snapshot: StateSnapshot): readonly StateRecord[] {
  return snapshot.next(Number.POSITIVE_INFINITY);
}
