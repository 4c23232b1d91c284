import { readFile } from "node:fs/promises";
import { CaucusError, decodeText } from "@caucus/base";
import type { ClusterId, ReceiptTable } from "@caucus/raft";
import { replaceFile } from "./atomic-file.ts";
import {
  decodeIdentity,
  encodeIdentity,
  type IdentityStore,
  identityInCluster,
  identityWithPromise,
  type PromiseChange,
  type StoredIdentity,
} from "./identity.ts";

/**
 * Returns undefined if the file does not exist. If it can't be decoded, throws a
 * CaucusError that names it.
 */
export async function readIdentityFile(path: string): Promise<StoredIdentity | undefined> {
  let bytes: Uint8Array;
  try {
    bytes = await readFile(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw error;
  }
  try {
    return decodeIdentity(textOf(bytes));
  } catch (thrown) {
    const error = CaucusError.from(thrown);
    throw new CaucusError(error.code, `the identity file ${path} can't be used: ${error.message}`, {
      cause: thrown,
    });
  }
}

/** An editor may have added a byte order mark. What is no text at all is damaged like any other. */
function textOf(bytes: Uint8Array): string {
  try {
    return decodeText(bytes);
  } catch {
    return "";
  }
}

/**
 * The identity of an open data directory. Each change atomically replaces the file and is fsynced.
 */
export class IdentityFile implements IdentityStore {
  readonly #path: string;
  #current: StoredIdentity;
  #last: Promise<void> = Promise.resolve();
  #isClosed = false;

  constructor(path: string, identity: StoredIdentity) {
    this.#path = path;
    this.#current = identity;
  }

  get current(): StoredIdentity {
    return this.#current;
  }

  joinCluster(cluster: ClusterId): Promise<void> {
    return this.#change((identity) => identityInCluster(identity, cluster));
  }

  changePromise(change: PromiseChange): Promise<void> {
    return this.#change((identity) => identityWithPromise(identity, change));
  }

  setReceipts(receipts: ReceiptTable): Promise<void> {
    return this.#change((identity) => ({ ...identity, receipts }));
  }

  setReadableIndex(readableIndex: number): Promise<void> {
    return this.#change((identity) => ({ ...identity, readableIndex }));
  }

  guard(): Promise<void> {
    return this.#change((identity) => ({ ...identity, isGuarded: true }));
  }

  /**
   * Refuses further changes, because another process may own the file soon. Resolves once
   * no change is in progress.
   */
  close(): Promise<void> {
    this.#isClosed = true;
    return this.#last;
  }

  #change(change: (identity: StoredIdentity) => StoredIdentity): Promise<void> {
    if (this.#isClosed) {
      return Promise.reject(new CaucusError("unavailable", "the data directory is closed"));
    }
    const changed = this.#last.then(async () => {
      const identity = change(this.#current);
      await replaceFile(this.#path, encodeIdentity(identity));
      this.#current = identity;
    });
    // A failed change has no effect: the next one starts from the current identity.
    this.#last = changed.catch(() => undefined);
    return changed;
  }
}
