import { randomBytes } from "node:crypto";
import {
  DeferredJournal,
  MemoryIdentityStore,
  MemoryStorage,
  newIdentity,
  type OpenedStorage,
  StorageImage,
  type StoredIdentity,
} from "@caucus/storage";
import { memoryOfDiscarded } from "../src/membership/join/intention.ts";

/** A data directory in memory. Its contents survive when the node stops. */
export class DurableMemory {
  readonly #image: StorageImage;
  #identity: StoredIdentity;
  /** Callbacks of the writes received while the disk hangs; undefined if it does not hang. */
  #hanging: (() => void)[] | undefined;

  private constructor(image: StorageImage, identity: StoredIdentity) {
    this.#image = image;
    this.#identity = identity;
  }

  static create(label: number): DurableMemory {
    const memberKey = randomBytes(16).toString("hex");
    return new DurableMemory(new StorageImage(memberKey), newIdentity(memberKey, label));
  }

  /** A backup of the directory, to be restored later. */
  copy(): DurableMemory {
    return new DurableMemory(this.#image.copy(), this.#identity);
  }

  /** This directory with the data of a backup: a disk that has silently lost its latest writes. */
  withDataOf(backup: DurableMemory): DurableMemory {
    return new DurableMemory(backup.#image.copy(), this.#identity);
  }

  /** The directory as `caucus rejoin` leaves it. */
  emptied(): DurableMemory {
    const empty = DurableMemory.create(this.#identity.label ?? 0);
    empty.#identity = { ...empty.#identity, promise: memoryOfDiscarded(this.#identity) };
    return empty;
  }

  get identity(): StoredIdentity {
    return this.#identity;
  }

  changeIdentity(change: Partial<StoredIdentity>): void {
    this.#identity = { ...this.#identity, ...change };
  }

  /** Makes the disk hang: until `resume` is called, no write fails and none becomes durable. */
  hang(): void {
    this.#hanging ??= [];
  }

  resume(): void {
    const ends = this.#hanging ?? [];
    this.#hanging = undefined;
    for (const end of ends) setImmediate(end);
  }

  open(): OpenedStorage {
    const { startCounter } = this.#identity;
    const store = new MemoryIdentityStore({ ...this.#identity, startCounter: startCounter + 1 });
    this.#identity = store.current;
    const journal = new DeferredJournal((run) => {
      if (this.#hanging === undefined) setImmediate(run);
      else this.#hanging.push(run);
    });
    const storage = new MemoryStorage(this.#image, journal);
    const keep = (): void => {
      this.#identity = store.current;
    };
    return {
      kind: "memory",
      identity: {
        get current() {
          return store.current;
        },
        joinCluster: (cluster) => store.joinCluster(cluster).then(keep),
        changePromise: (change) => store.changePromise(change).then(keep),
        setReceipts: (receipts) => store.setReceipts(receipts).then(keep),
        setReadableIndex: (index) => store.setReadableIndex(index).then(keep),
      },
      logStore: storage.logStore,
      stateStore: storage.stateStore,
      close: () => new Promise((resolve) => storage.logStore.close(resolve)),
    };
  }
}
