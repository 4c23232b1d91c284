import { testStateStore } from "@caucus/kv/testing";
import { testLogStore } from "@caucus/raft/testing";
import { DeferredJournal, MemoryStorage, StorageImage } from "@caucus/storage";
import type { Journal, JournalCallback, StorageWrite } from "../src/storage-write.ts";
import { logStoreHarness, type StorageUnderTest, stateStoreHarness } from "./harness.ts";

const MEMBER = "0123456789abcdef0123456789abcdef";

testLogStore("MemoryStorage", () => logStoreHarness(open(new StorageImage(MEMBER))));
testStateStore("MemoryStorage", () => stateStoreHarness(open(new StorageImage(MEMBER))));

/**
 * Applies durable writes to `disk`, as the simulator does. After `breakDisk`, every write fails.
 */
class ImageJournal implements Journal {
  readonly #disk: StorageImage;
  readonly #inner: Journal = new DeferredJournal((run) => void setImmediate(run));
  #failure: Error | undefined;

  constructor(disk: StorageImage) {
    this.#disk = disk;
  }

  breakDisk(): void {
    this.#failure = new Error("the disk is broken");
  }

  append(write: StorageWrite, durable: JournalCallback, written?: JournalCallback): void {
    const applied = (): void => {
      const failure = this.#failure;
      if (failure === undefined) this.#disk.apply(write);
      durable(failure);
    };
    this.#inner.append(write, applied, written);
  }

  flush(done: JournalCallback): void {
    this.#inner.flush(done);
  }
}

/**
 * Opens stores on a copy of `disk`, so that reopening proves that the writes
 * alone carry all the data.
 */
function open(disk: StorageImage): StorageUnderTest {
  const journal = new ImageJournal(disk);
  const { logStore, stateStore } = new MemoryStorage(disk.copy(), journal);
  return {
    logStore,
    stateStore,
    close: () => new Promise((resolve) => logStore.close(resolve)),
    open: async () => open(disk),
    breakDisk: () => journal.breakDisk(),
    remove: async () => undefined,
  };
}
