import type { NodeInspection } from "@caucus/node";

/**
 * H155: for how long after the loss of its leader a member lets the holders of locks wait. That
 * outlasts an election with a few split votes, and is shorter than Consul's default lock delay.
 */
export const ELECTION_WAIT_MS = 10_000;

/** How old a look may be for a request, and while this member has no leader. */
const LOOK_EVERY_MS = 100;
/** Without requests, it looks only this often in the time after which a member is cut off. */
const LOOKS_AT_REST = 3;

/** Since when a member has been without a leader. It begins to look at its first use. */
export class LeaderContact {
  /** After this long without a leader, no ordinary election explains it. */
  readonly cutOffMs: number;
  readonly #service: Pick<NodeInspection, "status">;
  readonly #stopping: AbortSignal;
  readonly #listeners = new Set<() => void>();
  #lostAtMs: number | undefined;
  #lookedAtMs: number | undefined;

  constructor(service: Pick<NodeInspection, "status">, cutOffMs: number, stopping: AbortSignal) {
    this.cutOffMs = cutOffMs;
    this.#service = service;
    this.#stopping = stopping;
  }

  /** Undefined while it has a leader, and takes its entries. */
  get leaderlessMs(): number | undefined {
    const nowMs = performance.now();
    if (this.#lookedAtMs === undefined) this.#keepLooking();
    else if (this.#lostAtMs !== undefined || nowMs - this.#lookedAtMs > LOOK_EVERY_MS) this.#look();
    return this.#lostAtMs === undefined ? undefined : Math.max(0, nowMs - this.#lostAtMs);
  }

  /** Calls `listener` after each look of the timer: ten times a second while there is no leader. */
  onLook(listener: () => void): void {
    this.#listeners.add(listener);
  }

  #look(): void {
    const status = this.#service.status();
    const nowMs = performance.now();
    const beforeMs = this.#lookedAtMs ?? nowMs;
    const isServing = status.state === "running" || status.state === "stopping";
    const isLed = isServing && status.leader !== undefined && status.isPaused !== true;
    // A node whose event loop has stalled gets the whole time to find its leader again.
    const wasCutOff = beforeMs - (this.#lostAtMs ?? beforeMs) >= this.cutOffMs;
    const hasStalled = nowMs - beforeMs > this.cutOffMs && !wasCutOff;
    this.#lookedAtMs = nowMs;
    if (isLed || status.state === "gossip-only") this.#lostAtMs = undefined;
    else if (hasStalled || this.#lostAtMs === undefined) this.#lostAtMs = nowMs;
  }

  #keepLooking(): void {
    this.#look();
    const restMs = this.#lostAtMs === undefined ? this.cutOffMs / LOOKS_AT_REST : 0;
    const next = (): void => {
      if (this.#stopping.aborted) return;
      this.#keepLooking();
      for (const listener of this.#listeners) listener();
    };
    setTimeout(next, Math.max(LOOK_EVERY_MS, restMs)).unref();
  }
}
