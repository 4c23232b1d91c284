import { memoryOfDiscarded } from "@caucus/node/testing";
import type { ClusterId, MemberKey } from "@caucus/raft";
import {
  type DiskReading,
  type IdentityStore,
  MemoryIdentityStore,
  newIdentity,
  type OpenedStorage,
  type StoredIdentity,
} from "@caucus/storage";
import type { Dice } from "../kernel/dice.ts";
import { type DiskEnvironment, type DiskSession, SimulatedDisk } from "../kernel/disk.ts";
import { createLogStore, createStateStore, type LogStoreOwner } from "../kernel/disk-ports.ts";

const GIB = 2 ** 30;
const ROOMY: DiskReading = {
  state: "ok",
  isNearlyFull: false,
  lacks: "space",
  sizeBytes: 100 * GIB,
  free: { bytes: 90 * GIB, inodes: 1e6 },
  reserveBytes: GIB / 4,
  reserveTargetBytes: GIB / 4,
};
/** With so little free space, the leader stamps its entries with a limit (K150). */
const SMALL: DiskReading = { ...ROOMY, sizeBytes: 10 * GIB, free: { bytes: 9 * GIB, inodes: 1e6 } };
const EXHAUSTED: DiskReading = {
  ...ROOMY,
  state: "exhausted",
  isNearlyFull: true,
  free: { bytes: 0, inodes: 1e6 },
  reserveBytes: 0,
};

/** The process that has opened a data directory. */
export interface DirectoryOwner extends LogStoreOwner {
  bound(before: StoredIdentity, after: StoredIdentity): void;
}

export interface OpenedDirectory {
  readonly storage: OpenedStorage;
  readonly session: DiskSession;
}

/**
 * The persistent data of a machine: a disk for log and state, and an identity file next to it.
 * Syncing a changed identity takes a moment. A crash during that time leaves either the old file or
 * the new one.
 */
export class SimulatedDirectory {
  readonly disk: SimulatedDisk;
  /** When this directory was copied from another one, in virtual ms; undefined for an original. */
  readonly copiedMs: number | undefined;
  readonly #dice: Dice;
  /** Files meant for people, by name. They are kept when the data is removed. */
  readonly #files: Map<string, string>;
  #notFull: DiskReading = ROOMY;
  readonly #space = { reading: ROOMY, look: async (): Promise<void> => {}, reclaim(): void {} };
  #identity: StoredIdentity;
  /** The identity that is currently being written. */
  #next: StoredIdentity | undefined;

  private constructor(
    disk: SimulatedDisk,
    identity: StoredIdentity,
    copiedMs: number | undefined,
    files: ReadonlyMap<string, string>,
  ) {
    this.disk = disk;
    this.copiedMs = copiedMs;
    this.#files = new Map(files);
    this.#dice = disk.environment.dice;
    this.#identity = identity;
  }

  /** `discarded` is the directory whose data `caucus rejoin` has removed. */
  static create(
    key: MemberKey,
    label: number,
    environment: DiskEnvironment,
    discarded?: SimulatedDirectory,
  ): SimulatedDirectory {
    const promise = discarded === undefined ? undefined : memoryOfDiscarded(discarded.identity);
    const identity = { ...newIdentity(key, label), promise };
    const files = discarded === undefined ? new Map() : discarded.#files;
    return new SimulatedDirectory(new SimulatedDisk(key, environment), identity, undefined, files);
  }

  /** Copies the directory, as a backup would. No process may be using it. */
  copy(nowMs: number): SimulatedDirectory {
    return new SimulatedDirectory(this.disk.copy(), this.#identity, nowMs, this.#files);
  }

  /** The contents of the file that a node has saved about this cluster. */
  fileFor(cluster: ClusterId): string | undefined {
    return [...this.#files].find(([name]) => name.includes(cluster))?.[1];
  }

  /** Simulates this many starts of the node without a network. */
  startAlone(times: number): void {
    const { startCounter } = this.#identity;
    this.#identity = { ...this.#identity, startCounter: startCounter + times };
  }

  /** The identity on disk. */
  get identity(): StoredIdentity {
    return this.#identity;
  }

  /** Only the reading of the disk changes. No write fails. */
  setFull(isFull: boolean): void {
    this.#space.reading = isFull ? EXHAUSTED : this.#notFull;
  }

  shrink(): void {
    this.#notFull = SMALL;
    this.setFull(this.#space.reading === EXHAUSTED);
  }

  open(owner: DirectoryOwner, hasSpace: boolean): OpenedDirectory {
    const opening = this.disk.open();
    if (opening.kind === "refused") throw new Error(`refused by its fence: ${opening.message}`);
    this.#identity = { ...this.#identity, startCounter: this.#identity.startCounter + 1 };
    const { session } = opening;
    const storage: OpenedStorage = {
      kind: "memory",
      identity: this.#openIdentity(session, owner),
      logStore: createLogStore(session, owner),
      stateStore: createStateStore(session),
      space: hasSpace ? this.#space : undefined,
      keepFile: async (name, chunks) => {
        if (!this.#files.has(name)) this.#files.set(name, [...chunks].join(""));
        return name;
      },
      close: () => new Promise((resolve) => this.#sync(session, () => owner.enter(resolve))),
    };
    return { storage, session };
  }

  /** Ends the process. An identity that is being written may or may not reach the disk. */
  crash(): void {
    this.disk.crash();
    if (this.#next !== undefined && this.#dice.chance(0.5)) this.#identity = this.#next;
    this.#next = undefined;
  }

  #openIdentity(session: DiskSession, owner: DirectoryOwner): IdentityStore {
    let current = this.#identity;
    let last: Promise<void> = Promise.resolve();
    const write = async (change: (store: MemoryIdentityStore) => Promise<void>): Promise<void> => {
      const store = new MemoryIdentityStore(current);
      await change(store);
      const next = store.current;
      this.#next = next;
      await new Promise<void>((resolve) => {
        this.#sync(session, () => owner.enter(resolve));
      });
      const before = current;
      this.#next = undefined;
      this.#identity = next;
      current = next;
      if (before.receipts === next.receipts && before.readableIndex === next.readableIndex)
        owner.bound(before, next);
    };
    const queued = (change: (store: MemoryIdentityStore) => Promise<void>): Promise<void> => {
      const result = last.then(() => write(change));
      last = result.catch(() => {});
      return result;
    };
    return {
      get current() {
        return current;
      },
      joinCluster: (cluster) => queued((store) => store.joinCluster(cluster)),
      changePromise: (change) => queued((store) => store.changePromise(change)),
      setReceipts: (receipts) => queued((store) => store.setReceipts(receipts)),
      setReadableIndex: (index) => queued((store) => store.setReadableIndex(index)),
    };
  }

  #sync(session: DiskSession, done: () => void): void {
    const { syncMsMin, syncMsMax } = this.disk.environment.options;
    const delayMs = this.#dice.uniform(syncMsMin, syncMsMax) * this.disk.slowness;
    session.later(delayMs, () => this.disk.ends(done));
  }
}
