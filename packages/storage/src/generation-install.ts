import { assert } from "@caucus/base";
import type { StateInstall, StateRecord } from "@caucus/kv";
import type { Journal } from "./storage-write.ts";

/** Tracks which generation of the state is in use, and assigns numbers to new generations. */
export class Generations {
  #inForce: number;
  #highest: number;

  /** `highestUnused` is a generation whose records may not all be deleted yet. */
  constructor(inForce: number, highestUnused = 0) {
    this.#inForce = inForce;
    this.#highest = Math.max(inForce, highestUnused);
  }

  get inForce(): number {
    return this.#inForce;
  }

  /** Returns the number for a new generation. */
  take(): number {
    this.#highest += 1;
    return this.#highest;
  }

  /** Switches to `generation` and returns the previous one. */
  flipTo(generation: number): number {
    const old = this.#inForce;
    this.#inForce = generation;
    return old;
  }
}

/** Returns why an engine can't hold these records, or undefined if it can. */
type Refusal = (records: readonly StateRecord[]) => Error | undefined;

/**
 * A new generation of the state while it is being received. Disk and memory storage both use
 * this class, with different journals.
 */
export class GenerationInstall implements StateInstall {
  readonly generation: number;
  readonly #journal: Journal;
  readonly #refusalOf: Refusal | undefined;
  #state: "open" | "sealing" | "sealed" | "flipping" | "discarded" = "open";

  constructor(journal: Journal, generation: number, refusalOf?: Refusal) {
    this.#refusalOf = refusalOf;
    this.#journal = journal;
    this.generation = generation;
  }

  put(records: readonly StateRecord[], done: (error?: Error) => void): void {
    assert(this.#state === "open", `records can't be added to a generation that is ${this.#state}`);
    const refusal = this.#refusalOf?.(records);
    if (refusal !== undefined) {
      queueMicrotask(() => done(refusal));
      return;
    }
    const write = { kind: "generation-put", generation: this.generation, records } as const;
    this.#journal.append(write, ignore, done);
  }

  seal(done: (error?: Error) => void): void {
    assert(this.#state === "open", `a generation that is ${this.#state} can't be sealed`);
    this.#state = "sealing";
    this.#journal.append({ kind: "generation-seal", generation: this.generation }, (error) => {
      if (error === undefined && this.#state === "sealing") this.#state = "sealed";
      done(error);
    });
  }

  discard(): void {
    if (this.#state === "discarded" || this.#state === "flipping") return;
    this.#state = "discarded";
    this.#journal.append({ kind: "generation-drop", generation: this.generation }, () => undefined);
  }

  /** Called once, by the log store, when its batch switches to this generation. */
  startFlip(): number {
    assert(this.#state === "sealed", `storage can't switch to a generation that is ${this.#state}`);
    this.#state = "flipping";
    return this.generation;
  }
}

/** A closure in `put` would keep `done` until the next fsync, and with it perhaps all records. */
function ignore(): void {}
