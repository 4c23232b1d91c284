/** The part of the package `lmdb` that we use, and its options (docs/design/storage.md). */

import { appendFile, stat } from "node:fs/promises";
import { createRequire } from "node:module";
import { join } from "node:path";

export const PAGE_BYTES = 8_192;
/** The longest key that the package accepts with pages of this size. */
export const STORED_KEY_BYTES_MAX = 4_026;

export interface StoredRange {
  readonly start: Uint8Array;
  readonly end: Uint8Array;
  readonly exclusiveStart: boolean;
  readonly inclusiveEnd: boolean;
  readonly limit: number;
}

export interface TreeStats {
  readonly treeBranchPageCount: number;
  readonly treeLeafPageCount: number;
  readonly overflowPages: number;
}

/** Declared here, so that Caucus compiles where the optional package is missing. */
export interface Environment {
  getBinary(key: Uint8Array): Uint8Array | undefined;
  getRange(range: Partial<StoredRange>): Iterable<{ key: Uint8Array; value: Uint8Array }>;
  /** Skips `offset` keys in native code. */
  getKeys(range: StoredRange & { readonly offset?: number }): Iterable<Uint8Array>;
  /** Reads only the meta page. */
  getStats(): TreeStats & { readonly lastPageNumber: number; readonly free: TreeStats };
  /** Ends the transaction that reads share. The package also does this after every turn. */
  resetReadTxn(): void;
  /** A table with a line for each reader of any process, which begins with its process id. */
  readerList(): string;
  /** Returns once the transaction is on disk. Aborts it if `write` throws. */
  transactionSync(write: () => void): void;
  putSync(key: Uint8Array, value: Uint8Array): void;
  removeSync(key: Uint8Array): void;
  close(): Promise<void>;
}

const OPTIONS = {
  noSubdir: false,
  encoding: "binary",
  keyEncoding: "binary",
  pageSize: PAGE_BYTES,
  permissionsMode: 0o600,
  maxReaders: 16,
  // Address space, neither memory nor disk. The package maps more when the file outgrows it.
  mapSize: process.arch.endsWith("64") ? 2 ** 34 : 2 ** 28,
  // S3: by default, a commit may return before it is flushed.
  overlappingSync: false,
  // With a writable map, a full disk would be a signal instead of an error.
  useWritemap: false,
} as const;

/** Opens the database in a directory. Threads that open the same one share it. */
export type Opener = (path: string) => Environment;

export function loadOpener(): Opener {
  const lmdb = createRequire(import.meta.url)("lmdb") as { open(options: object): Environment };
  return (path) => lmdb.open({ ...OPTIONS, path });
}

/** LMDB would map a sparse file, and the first write to it on a full disk would raise SIGBUS. */
export async function allocateLockFile(directory: string): Promise<void> {
  const path = join(directory, "lock.mdb");
  const found = await stat(path).catch(() => undefined);
  // An existing file must not be opened: closing it would drop this process's locks on it.
  if (!found?.size) await appendFile(path, new Uint8Array(4_096), { mode: 0o600 });
}

export function isDamage(error: unknown): error is Error {
  return error instanceof Error && /^MDB_(INVALID|CORRUPTED)/.test(error.message);
}
