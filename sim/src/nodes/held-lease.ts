import { CaucusError } from "@caucus/base";
import { readAppliedPosition, readLease } from "@caucus/kv";
import type { ClusterId, LogIndex } from "@caucus/raft";
import type { NodesCluster } from "./node-machine.ts";
import type { NodeProcess } from "./node-process.ts";

/**
 * A key that a client holds by a lease. N80: each good answer promises that the lease lives for its
 * time to live after the request. That is judged whatever the client does next.
 */
export class HeldLease {
  readonly cluster: ClusterId;
  readonly lease: bigint;
  readonly ttlMs: number;
  readonly #world: NodesCluster;
  /** Index of the entry that granted the lease. */
  #index: LogIndex = 0;
  #livesUntilMs = 0;

  constructor(world: NodesCluster, cluster: ClusterId, lease: bigint, ttlMs: number) {
    this.#world = world;
    this.cluster = cluster;
    this.lease = lease;
    this.ttlMs = ttlMs;
  }

  /** Until when the lease must live, according to the answers so far; in virtual ms. */
  get livesUntilMs(): number {
    return this.#livesUntilMs;
  }

  /** Whether this node's state has the lease. */
  isOn({ identity, stateImage }: NodeProcess): boolean {
    return identity.cluster === this.cluster && readLease(stateImage, this.lease) !== undefined;
  }

  /** Returns whether the lease is certain to have been granted. */
  async grant(process: NodeProcess, timeoutMs: number): Promise<boolean> {
    const { lease, ttlMs } = this;
    const sentMs = this.#world.scheduler.nowMs;
    const key = new TextEncoder().encode(`lease ${lease}`);
    const command = { kind: "leased-put", key, value: key, lease, ttlMs, conditions: [] } as const;
    try {
      const { index } = await process.call(timeoutMs, () => process.write(command, { timeoutMs }));
      this.#index = index;
      this.#promised(sentMs);
      return true;
    } catch {
      return false;
    }
  }

  async renew(process: NodeProcess, timeoutMs: number): Promise<"renewed" | "ended" | "failed"> {
    const sentMs = this.#world.scheduler.nowMs;
    try {
      await process.call(timeoutMs, (service) => service.renewLease(this.lease, { timeoutMs }));
      this.#world.counters.add("lease renewed");
      this.#promised(sentMs);
      return "renewed";
    } catch (thrown) {
      const isGone = thrown instanceof CaucusError && thrown.reason === "unknown_lease";
      if (!isGone) return "failed";
      if (this.#livesUntilMs > this.#world.scheduler.nowMs) this.#endedEarly();
      return "ended";
    }
  }

  #promised(sentMs: number): void {
    const { scheduler } = this.#world;
    const untilMs = sentMs + this.ttlMs;
    if (untilMs <= Math.max(this.#livesUntilMs, scheduler.nowMs + 1)) return;
    this.#livesUntilMs = untilMs;
    scheduler.after(untilMs - scheduler.nowMs - 1, () => {
      if (this.#livesUntilMs === untilMs && this.#hasEnded()) this.#endedEarly();
    });
  }

  /** Whether any node has applied the end of the lease. */
  #hasEnded(): boolean {
    return this.#world.machines.some(({ process }) => {
      if (process === undefined || process.identity.cluster !== this.cluster) return false;
      const wasGranted = readAppliedPosition(process.stateImage).index >= this.#index;
      return wasGranted && !this.isOn(process);
    });
  }

  #endedEarly(): void {
    const earlyMs = Math.round(this.#livesUntilMs - this.#world.scheduler.nowMs);
    const message = `lease ${this.lease} of ${this.ttlMs} ms ended at least ${earlyMs} ms too early`;
    this.#world.suite.report("N80: No Lease Ends Early", message);
  }
}
