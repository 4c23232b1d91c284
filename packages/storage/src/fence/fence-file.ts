import { closeSync, fdatasyncSync, fsyncSync, openSync, readSync, writeSync } from "node:fs";
import { assert } from "@caucus/base";
import type { FenceStep } from "../storage-write.ts";
import { type LogPosition, lowerFence } from "./fence.ts";
import { FENCE_FILE_BYTES, FenceSlots } from "./fence-slots.ts";

/** The fence file, for use by the writer thread. All calls block. */
export class FenceFile {
  readonly #file: number;
  readonly #slots: FenceSlots;

  /** The file must exist and contain a valid slot. */
  constructor(path: string) {
    this.#file = openSync(path, "r+");
    const bytes = new Uint8Array(FENCE_FILE_BYTES);
    readSync(this.#file, bytes, 0, bytes.length, 0);
    const slots = FenceSlots.read(bytes);
    assert(slots !== undefined, `the fence file ${path} has no valid slot`);
    // Until now, the newest slot may have existed only in the page cache.
    fsyncSync(this.#file);
    this.#slots = slots;
  }

  get vote(): string | undefined {
    return this.#slots.current.vote;
  }

  /** Call this before a write that removes the log entries after `keep`. */
  lower(keep: LogPosition): void {
    const lowered = lowerFence(this.#slots.current, keep);
    if (lowered === undefined) return;
    this.#write(lowered);
    this.#sync();
  }

  /**
   * Call this after a synced write. The fence itself must be synced only for a new term or vote.
   */
  raise(tip: FenceStep["tip"], sync: boolean): void {
    this.#write({ memberKey: this.#slots.current.memberKey, ...tip });
    if (sync) this.#sync();
  }

  /** On macOS, Node.js syncs with `F_FULLFSYNC`, which empties the drive's cache for all of its files. */
  flushDrive(): void {
    this.#sync();
  }

  close(): void {
    closeSync(this.#file);
  }

  #write(fence: FenceSlots["current"]): void {
    const { offset, bytes } = this.#slots.write(fence);
    writeSync(this.#file, bytes, 0, bytes.length, offset);
  }

  #sync(): void {
    fdatasyncSync(this.#file);
    this.#slots.synced();
  }
}
