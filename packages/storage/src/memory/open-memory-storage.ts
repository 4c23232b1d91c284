import { randomBytes } from "node:crypto";
import type { ReceiptTable } from "@caucus/raft";
import { Generations } from "../generation-install.ts";
import {
  type IdentityStore,
  identityInCluster,
  identityWithPromise,
  newIdentity,
  type PromiseChange,
  type StoredIdentity,
} from "../identity.ts";
import type { OpenedStorage } from "../ports.ts";
import {
  isSynced,
  type Journal,
  type JournalCallback,
  type StorageWrite,
} from "../storage-write.ts";
import { ImageLogStore } from "./image-log-store.ts";
import { MemoryStateStore } from "./memory-state-store.ts";
import { StorageImage } from "./storage-image.ts";

export interface MemoryStorageOptions {
  /** The node's `--id`. */
  readonly label: number;
  /** Decides when writes become durable. Default: in the next turn of the event loop. */
  readonly defer?: Defer;
}

/**
 * Opens storage that loses everything when the process ends, so each opening creates a new member.
 */
export function openMemoryStorage(options: MemoryStorageOptions): OpenedStorage {
  const memberKey = randomBytes(16).toString("hex");
  const journal = new DeferredJournal(options.defer ?? ((run) => void setImmediate(run)));
  const storage = new MemoryStorage(new StorageImage(memberKey), journal);
  const identity = new MemoryIdentityStore({
    ...newIdentity(memberKey, options.label),
    startCounter: 1,
  });
  return {
    kind: "memory",
    identity,
    logStore: storage.logStore,
    stateStore: storage.stateStore,
    close: () => new Promise((resolve) => storage.logStore.close(resolve)),
  };
}

/** An identity store that lives as long as the process. */
export class MemoryIdentityStore implements IdentityStore {
  #current: StoredIdentity;

  constructor(identity: StoredIdentity) {
    this.#current = identity;
  }

  get current(): StoredIdentity {
    return this.#current;
  }

  async joinCluster(cluster: string): Promise<void> {
    this.#current = identityInCluster(this.#current, cluster);
  }

  async changePromise(change: PromiseChange): Promise<void> {
    this.#current = identityWithPromise(this.#current, change);
  }

  async setReceipts(receipts: ReceiptTable): Promise<void> {
    this.#current = { ...this.#current, receipts };
  }

  async setReadableIndex(readableIndex: number): Promise<void> {
    this.#current = { ...this.#current, readableIndex };
  }
}

/**
 * Both stores of a member, in memory. Reads see every write at once, and `journal` decides when a
 * write is durable. The simulator passes a journal that records the writes. To simulate a crash, it
 * applies the surviving writes to a copy of `image` and opens the result.
 */
export class MemoryStorage {
  readonly logStore: ImageLogStore;
  readonly stateStore: MemoryStateStore;

  /** Takes ownership of `image`, which changes with every write. */
  constructor(image: StorageImage, journal: Journal) {
    const generations = new Generations(image.generation);
    const applying: Journal = {
      append(write: StorageWrite, durable: JournalCallback, written?: JournalCallback): void {
        image.apply(write);
        journal.append(write, durable, written);
      },
      flush: (done) => journal.flush(done),
    };
    for (const generation of image.unusedGenerations()) {
      applying.append({ kind: "generation-drop", generation }, () => undefined);
    }
    this.logStore = new ImageLogStore(image, applying, generations);
    this.stateStore = new MemoryStateStore(image, applying, generations);
  }
}

/** Runs `run` later, never within the call, and in the order of the calls. */
export type Defer = (run: () => void) => void;

/** A journal without a disk: a synced write is durable as soon as `defer` runs. */
export class DeferredJournal implements Journal {
  readonly #defer: Defer;
  #waiting: JournalCallback[] = [];

  constructor(defer: Defer) {
    this.#defer = defer;
  }

  append(write: StorageWrite, durable: JournalCallback, written?: JournalCallback): void {
    if (written !== undefined) this.#defer(written);
    this.#waiting.push(durable);
    if (isSynced(write)) this.#release();
  }

  flush(done: JournalCallback): void {
    this.#waiting.push(done);
    this.#release();
  }

  #release(): void {
    const group = this.#waiting;
    this.#waiting = [];
    this.#defer(() => {
      for (const durable of group) durable();
    });
  }
}
