import { assert } from "@caucus/base";
import {
  type Entry,
  entryBytes,
  type LogBatch,
  type LogIndex,
  type LogState,
  type LogStore,
  type Term,
} from "@caucus/raft";
import type { Generations } from "../generation-install.ts";
import { LogTail } from "../log/log-tail.ts";
import { LogWriter } from "../log/log-writer.ts";
import type { Journal } from "../storage-write.ts";
import type { StorageImage } from "./storage-image.ts";

/** A LogStore on a StorageImage. Reads see every write at once, even before it is durable. */
export class ImageLogStore implements LogStore {
  readonly opened: LogState;
  readonly #image: StorageImage;
  readonly #tail: LogTail;
  readonly #writer: LogWriter;

  constructor(image: StorageImage, journal: Journal, generations: Generations) {
    this.#image = image;
    this.#tail = new LogTail(image.compacted, image.hardState);
    for (let index = image.compacted.index + 1; index <= image.lastIndex; index++) {
      this.#tail.recover(index, image.termAt(index) as Term);
    }
    this.#writer = new LogWriter(this.#tail, journal, generations);
    this.opened = this.#tail.state;
  }

  term(index: LogIndex): Term {
    const term = this.#tail.termAt(index);
    assert(term !== undefined, () => `the log has no entry ${index}`);
    return term;
  }

  entries(from: LogIndex, to: LogIndex, bytesMax: number): readonly Entry[] {
    const entries: Entry[] = [];
    let bytes = 0;
    for (let index = from; index < to && (bytes < bytesMax || index === from); index++) {
      const entry = this.#image.entry(index);
      assert(entry !== undefined, () => `the log has no entry ${index}`);
      entries.push(entry);
      bytes += entryBytes(entry);
    }
    return entries;
  }

  write(batch: LogBatch, done: (error?: Error) => void): void {
    this.#writer.write(batch, done);
  }

  compact(index: LogIndex, term: Term): void {
    this.#writer.compact(index, term);
  }

  close(done: () => void): void {
    this.#writer.close(done);
  }
}
