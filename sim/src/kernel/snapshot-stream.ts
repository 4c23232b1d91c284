/**
 * One snapshot in transit: a stream of chunks, each requested once the previous one has been
 * accepted. The stream may break at any chunk. A chunk may be damaged, which the receiver must
 * detect.
 */
import type {
  MemberKey,
  PeerHandler,
  SnapshotHeader,
  SnapshotInstall,
  SnapshotOutcome,
  SnapshotReceiver,
  SnapshotSource,
} from "@caucus/raft";
import type { Timer } from "./scheduler.ts";
import type { World } from "./world.ts";

/** A process that sends or receives a snapshot. */
export interface SnapshotEnd {
  readonly label: number;
  readonly isAlive: boolean;
  enter(event: () => void): void;
}

export interface SnapshotTaker extends SnapshotEnd {
  readonly driver: PeerHandler;
}

/** Counts what happens to snapshots in transit. */
interface SnapshotCounters {
  add(name: "snapshot broken off" | "snapshot chunk corrupted"): void;
}

export interface SnapshotWorld extends World {
  readonly counters: SnapshotCounters;
  readonly options: { readonly snapshotBreakRate: number; readonly chunkCorruptionRate: number };
  machineOf(
    key: MemberKey,
  ): { readonly label: number; readonly node: SnapshotTaker | undefined } | undefined;
}

export interface SnapshotRequest {
  readonly header: SnapshotHeader;
  readonly source: SnapshotSource;
  readonly done: (outcome: SnapshotOutcome) => void;
}

/**
 * Longest duration of a stream, in ms. After that, both sides treat the stream as broken, as if
 * keep-alives had failed.
 */
const STREAM_MS_MAX = 5000;
/** What each step of a stream takes on top if its receiver is throttled, in ms. */
const THROTTLED_MS = 2000;

export class SnapshotStream {
  readonly #world: SnapshotWorld;
  readonly #sender: SnapshotEnd;
  readonly #request: SnapshotRequest;
  #target: SnapshotTaker | undefined;
  #receiver: SnapshotReceiver | undefined;
  #isDamaged = false;
  #isOver = false;
  #deadline: Timer | undefined;

  constructor(world: SnapshotWorld, sender: SnapshotEnd, request: SnapshotRequest) {
    this.#world = world;
    this.#sender = sender;
    this.#request = request;
  }

  open(): void {
    this.#deadline = this.#world.scheduler.after(STREAM_MS_MAX, () => this.#end("failed"));
    this.#travel(() => {
      const target = this.#world.machineOf(this.#request.header.to)?.node;
      if (target === undefined) {
        this.#end("failed");
        return;
      }
      this.#target = target;
      target.enter(() => {
        if (this.#isOver) return;
        this.#receiver = target.driver.receiveSnapshot(this.#request.header);
        if (this.#receiver === undefined) this.#end("refused");
        else this.#travel(() => this.#pull());
      });
    });
  }

  /** Requests the next chunk from the sender. */
  #pull(): void {
    this.#sender.enter(() => {
      if (this.#isOver) return;
      const chunk = this.#request.source.next();
      if (chunk === undefined) this.#travel(() => this.#finish());
      else this.#travel(() => this.#push(this.#maybeDamage(chunk)));
    });
  }

  #push(chunk: Uint8Array): void {
    this.#target?.enter(() => {
      if (this.#isOver) return;
      try {
        this.#receiver?.write(chunk, (error) => {
          if (error === undefined) this.#travel(() => this.#pull());
          else this.#end("failed");
        });
      } catch {
        // The receiver has detected damage. By its contract, it then throws a DecodeError.
        this.#end("failed");
      }
    });
  }

  #finish(): void {
    this.#target?.enter(() => {
      if (this.#isOver) return;
      this.#receiver?.finish((result) => {
        if (result instanceof Error) this.#end("failed");
        else if (this.#isOver) result.discard();
        else this.#handOver(result);
      });
    });
  }

  #handOver(install: SnapshotInstall): void {
    const { suite, trace } = this.#world;
    const target = this.#target as SnapshotTaker;
    const { header } = this.#request;
    if (this.#isDamaged) {
      suite.report(
        "Snapshot Checksum",
        `node ${target.label} took a snapshot with a damaged chunk`,
      );
    }
    target.enter(() => {
      trace.record("install", target.label, header.meta.index, header.meta.term);
      this.#receiver = undefined;
      target.driver.snapshotReceived(header, install);
    });
    this.#travel(() => this.#end("delivered"));
  }

  /** Runs `next` after a network delay. Breaks the stream if either direction is blocked. */
  #travel(next: () => void): void {
    const { network, scheduler, options, counters } = this.#world;
    const to = this.#world.machineOf(this.#request.header.to);
    const isBroken = (): boolean =>
      to === undefined ||
      network.isBlocked(this.#sender.label, to.label) ||
      network.isBlocked(to.label, this.#sender.label) ||
      (this.#target !== undefined && !this.#target.isAlive);
    const throttledMs = to !== undefined && network.isThrottled(to.label) ? THROTTLED_MS : 0;
    scheduler.after(network.delayMs() + throttledMs, () => {
      if (this.#isOver) return;
      if (isBroken() || this.#isStruck(options.snapshotBreakRate)) {
        counters.add("snapshot broken off");
        this.#end("failed");
      } else if (this.#sender.isAlive) next();
      else this.#end("failed");
    });
  }

  #maybeDamage(chunk: Uint8Array): Uint8Array {
    const { dice, options, counters } = this.#world;
    const copy = chunk.slice();
    if (copy.length > 0 && this.#isStruck(options.chunkCorruptionRate)) {
      const at = dice.integer(copy.length);
      copy[at] = (copy[at] as number) ^ (1 << dice.integer(8));
      this.#isDamaged = true;
      counters.add("snapshot chunk corrupted");
    }
    return copy;
  }

  #isStruck(rate: number): boolean {
    return !this.#world.network.isCalm && this.#world.dice.chance(rate);
  }

  #end(outcome: SnapshotOutcome): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#deadline?.cancel();
    const receiver = this.#receiver;
    this.#receiver = undefined;
    if (receiver !== undefined && outcome === "failed") this.#target?.enter(() => receiver.abort());
    this.#request.source.close();
    const { done } = this.#request;
    this.#world.scheduler.after(0, () => this.#sender.enter(() => done(outcome)));
  }
}
