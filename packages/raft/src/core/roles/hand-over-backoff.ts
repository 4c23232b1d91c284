import type { RaftConfig } from "../raft-config.ts";

const DOUBLINGS_MAX = 2;
/**
 * A hang counts as recent for so many times `diskTimeoutMs`, which is ten minutes by default. Under a bulk load, one
 * member's stalls can be minutes apart.
 */
const RECENT_TIMEOUTS = 1_000;

/**
 * R56: how long this member's disk may hang before it hands over leadership. Under a bulk load, all disks stall in
 * turns, and each hand-over pauses writes for nothing. Messages don't say why a leader hands over, so a member
 * goes by its own disk: if that has hung too, it would not have led better.
 */
export class HandOverBackoff {
  readonly #diskTimeoutMs: number;
  #doublings = 0;
  #hungMs: number = Number.NEGATIVE_INFINITY;

  constructor({ diskTimeoutMs }: RaftConfig) {
    this.#diskTimeoutMs = diskTimeoutMs;
  }

  /** Call this with the time that a write of the local disk has taken, or has taken so far. */
  noteWrite(tookMs: number, nowMs: number): void {
    if (tookMs < this.#diskTimeoutMs) return;
    this.#doublings = this.#doublingsAt(nowMs);
    this.#hungMs = nowMs;
  }

  /** Call this when another leader hands over, to whichever member. */
  noteHandOver(nowMs: number): void {
    if (this.#calmPeriods(nowMs) === 0)
      this.#doublings = Math.min(this.#doublings + 1, DOUBLINGS_MAX);
  }

  thresholdMs(nowMs: number): number {
    return this.#diskTimeoutMs * 2 ** this.#doublingsAt(nowMs);
  }

  #doublingsAt(nowMs: number): number {
    return Math.max(0, this.#doublings - this.#calmPeriods(nowMs));
  }

  #calmPeriods(nowMs: number): number {
    return Math.floor((nowMs - this.#hungMs) / (RECENT_TIMEOUTS * this.#diskTimeoutMs));
  }
}
