/**
 * Uses the disk as a member does, but has no network. Opens the storage in argv[2], with the
 * engine in argv[3], and checks everything in it.
 *
 * Then writes like a Raft node (appends, new terms that replace the tail, applied
 * state, compaction) and prints each index that was reported as durable. With argv[4], writes that
 * many batches one after another and exits. Without it, keeps several batches in flight until it is
 * killed.
 */
import assert from "node:assert/strict";
import type { Entry } from "@caucus/raft";
import { type EngineChoice, type OpenedStorage, openStorage } from "../src/index.ts";
import type { ProgramLine } from "./child-process.ts";
import { batch, settled } from "./harness.ts";

/** Number of the newest entries that a new term may replace. Older ones have been applied. */
const UNCOMMITTED = 4;
const KEYS = 50;
/** Number of batches in flight. Those that queue up during an fsync are written together. */
const IN_FLIGHT = 4;

const [directory = "", engine, batches] = process.argv.slice(2);

function print(line: ProgramLine): void {
  process.stdout.write(`${JSON.stringify(line)}\n`);
}

function entryAt(index: number, term: number): Entry {
  const data = new Uint8Array(100).fill(index & 0xff);
  new DataView(data.buffer).setFloat64(0, index);
  new DataView(data.buffer).setFloat64(8, term);
  return { index, term, kind: "command", data };
}

const APPLIED_KEY: Uint8Array = Buffer.from("applied");

function keyOf(index: number): Uint8Array {
  return Buffer.from(`key ${index % KEYS}`);
}

function numberIn(value: Uint8Array | undefined): number {
  return value === undefined ? 0 : Buffer.from(value).readDoubleBE(0);
}

function numberAsBytes(value: number): Uint8Array {
  const bytes = Buffer.alloc(8);
  bytes.writeDoubleBE(value);
  return new Uint8Array(bytes);
}

class Member {
  readonly #storage: OpenedStorage;
  #lastIndex: number;
  #term: number;
  #applied: number;
  /** For each state write since opening, the index up to which it applies entries. */
  readonly #appliedBy: number[] = [];

  constructor(storage: OpenedStorage) {
    this.#storage = storage;
    const { opened } = storage.logStore;
    this.#lastIndex = opened.lastIndex;
    this.#term = opened.hardState.term;
    this.#applied = numberIn(storage.stateStore.get(APPLIED_KEY));
    this.#check();
    this.#apply(this.#lastIndex);
  }

  /** Writes one batch. Now and then, the batch starts a new term that replaces the last entries. */
  async write(): Promise<void> {
    const newTerm = this.#term === 0 || Math.random() < 0.1;
    const replaced = newTerm ? Math.floor(Math.random() * UNCOMMITTED) : 0;
    if (newTerm) this.#term += 1;
    const first = Math.max(this.#applied, this.#lastIndex - replaced) + 1;
    const count = 1 + Math.floor(Math.random() * 5);
    const entries = Array.from({ length: count }, (_, i) => entryAt(first + i, this.#term));
    const hardState = newTerm ? { term: this.#term, vote: "a".repeat(32) } : undefined;
    this.#lastIndex = first + count - 1;
    const acked: ProgramLine = { kind: "acked", lastIndex: this.#lastIndex, term: this.#term };
    const durable = settled((done) => {
      this.#storage.logStore.write(batch({ entries, hardState }), done);
    });
    // S13: entries are applied once a quorum of other disks has them, so nothing here
    // waits for the local disk.
    this.#apply(this.#lastIndex);
    await durable;
    print(acked);
    if (Math.random() < 0.1) this.#compact();
  }

  #apply(lastIndex: number): void {
    const { stateStore } = this.#storage;
    while (this.#applied < lastIndex - UNCOMMITTED) {
      this.#applied += 1;
      const value = numberAsBytes(this.#applied);
      const changes = [keyOf(this.#applied), APPLIED_KEY].map((key) => ({ key, value }));
      // S20: a kill loses what has gathered. Few runs live until the store writes that by itself.
      if (Math.random() < 0.05) stateStore.write(changes);
      else stateStore.writeBehind?.(changes);
      this.#appliedBy.push(this.#applied);
    }
  }

  #compact(): void {
    const durable = this.#appliedBy[this.#storage.stateStore.durableWrites() - 1];
    if (durable === undefined) return;
    const { logStore } = this.#storage;
    logStore.compact(durable, logStore.term(durable));
  }

  /**
   * Checks that the log has no gap, that the state belongs to a single applied index, and that it
   * is not ahead of the log.
   */
  #check(): void {
    const { logStore, stateStore } = this.#storage;
    const { compactedIndex, lastIndex } = logStore.opened;
    for (let index = compactedIndex + 1; index <= lastIndex; index++) {
      const entry = logStore.entries(index, index + 1, 1)[0];
      assert.deepEqual(entry, entryAt(index, logStore.term(index)));
    }
    assert.ok(this.#applied <= lastIndex, `applied ${this.#applied}, the log ends at ${lastIndex}`);
    assert.ok(
      this.#applied >= compactedIndex,
      `applied ${this.#applied}, gone to ${compactedIndex}`,
    );
    for (let index = Math.max(1, this.#applied - KEYS + 1); index <= this.#applied; index++) {
      assert.equal(numberIn(stateStore.get(keyOf(index))), index);
    }
  }
}

try {
  const storage = await openStorage({
    directory,
    engine: engine as EngineChoice | undefined,
    label: 1,
    onPoisoned: ({ message }) => print({ kind: "poisoned", message }),
  });
  const { lastIndex } = storage.logStore.opened;
  const term = lastIndex === 0 ? 0 : storage.logStore.term(lastIndex);
  const member = new Member(storage);
  print({ kind: "opened", lastIndex, term, pid: process.pid });
  if (batches === undefined) {
    const forever = async (): Promise<void> => {
      for (;;) await member.write();
    };
    await Promise.all(Array.from({ length: IN_FLIGHT }, forever));
  } else {
    for (let i = 0; i < Number(batches); i++) await member.write();
  }
  await storage.close();
} catch (error) {
  print({ kind: "failed", message: error instanceof Error ? error.message : String(error) });
  process.exitCode = 1;
}
