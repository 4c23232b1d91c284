import type { OpenWatch } from "./open-watch.ts";

/** The longest that one compaction waits for stragglers, and for how long a watch counts as one. */
const GRACE_MS = 500;
/** A client that takes longer for one message is slow, and no compaction waits for it. */
const MESSAGE_MS_MAX = 100;

/**
 * N187: the watches that have only just fallen behind. That happens to a quick client too: when
 * its watch is new, a revision is large, or one large message follows another.
 */
export class Stragglers {
  readonly #sinceMs = new Map<OpenWatch, number>();
  #compaction = { revision: 0, untilMs: 0 };

  add(watch: OpenWatch, nowMs: number): void {
    this.#sinceMs.set(watch, nowMs);
  }

  delete(watch: OpenWatch): void {
    this.#sinceMs.delete(watch);
  }

  /** Whether a compaction up to `revision` should wait for one of them. */
  need(revision: number, nowMs: number): boolean {
    if (this.#compaction.revision !== revision)
      this.#compaction = { revision, untilMs: nowMs + GRACE_MS };
    if (nowMs >= this.#compaction.untilMs) return false;
    for (const [watch, sinceMs] of this.#sinceMs) {
      const isSlow = watch.isFull && nowMs - Math.max(sinceMs, watch.toldMs) >= MESSAGE_MS_MAX;
      if (nowMs - sinceMs >= GRACE_MS) this.#sinceMs.delete(watch);
      else if (watch.next.revision <= revision && !isSlow) return true;
    }
    return false;
  }
}
