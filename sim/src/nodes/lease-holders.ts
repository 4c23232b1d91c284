/**
 * Clients that each hold a key by a lease, renew the lease through any node for a while, and then
 * let it end. Whatever happens meanwhile, it must not end early, and it must end.
 */
import type { ClusterId } from "@caucus/raft";
import type { Dice } from "../kernel/dice.ts";
import { HeldLease } from "./held-lease.ts";
import type { NodesCluster } from "./node-machine.ts";
import type { NodeProcess } from "./node-process.ts";

const HOLDERS = 3;
const TTLS_MS = [1_000, 2_000, 10_000];
const TIMEOUT_MS = 1_000;
/** When a lease is renewed, as a share of its time to live: sometimes at the last moment. */
const RENEWAL_SHARES = [0.2, 0.5, 0.9];
/** Chance after each renewal that the holder gives up its lease. */
const GIVE_UP_RATE = 0.05;
/** K114: so many leases are then granted at once and never renewed, so that they expire together. */
const ABANDONED = 2;

export class LeaseHolders {
  readonly #world: NodesCluster;
  readonly #dice: Dice;
  /** All leases that may ever have been granted. */
  readonly #leases: HeldLease[] = [];
  #isOver = false;

  constructor(world: NodesCluster, dice: Dice) {
    this.#world = world;
    this.#dice = dice;
  }

  run(): void {
    for (let holder = 1; holder <= HOLDERS; holder++) this.#begin();
  }

  /** No lease is renewed any more. */
  end(): void {
    this.#isOver = true;
  }

  /** N81: names a lease that has not ended yet; undefined if all have. */
  left(): string | undefined {
    for (const { process } of this.#world.machines) {
      if (process?.status.role !== "leader") continue;
      const found = this.#leases.find((held) => held.isOn(process));
      if (found !== undefined) return `lease ${found.lease} has not ended`;
    }
    return undefined;
  }

  #begin(): void {
    this.#after(this.#dice.exponential(this.#world.options.clientPauseMs), () => {
      const process = this.#anyProcess(undefined);
      const { cluster } = process?.identity ?? {};
      if (process === undefined || cluster === undefined) this.#begin();
      else void this.#grant(process, cluster);
    });
  }

  async #grant(process: NodeProcess, cluster: ClusterId): Promise<void> {
    const held = this.#newLease(cluster, this.#dice.pick(TTLS_MS));
    if (await held.grant(process, TIMEOUT_MS)) this.#hold(held);
    else this.#begin();
  }

  #newLease(cluster: ClusterId, ttlMs: number): HeldLease {
    const held = new HeldLease(this.#world, cluster, BigInt(this.#leases.length + 1), ttlMs);
    this.#leases.push(held);
    return held;
  }

  #abandonMore({ cluster, ttlMs }: HeldLease): void {
    const process = this.#anyProcess(cluster);
    if (process === undefined || this.#isOver) return;
    for (let count = 0; count < ABANDONED; count++) {
      void this.#newLease(cluster, ttlMs).grant(process, TIMEOUT_MS);
    }
  }

  #hold(held: HeldLease): void {
    if (this.#dice.chance(GIVE_UP_RATE)) {
      this.#world.counters.add("lease given up");
      this.#abandonMore(held);
      this.#begin();
      return;
    }
    this.#after(held.ttlMs * this.#dice.pick(RENEWAL_SHARES), () => {
      const process = this.#anyProcess(held.cluster);
      if (process === undefined) this.#hold(held);
      else void this.#renew(process, held);
    });
  }

  async #renew(process: NodeProcess, held: HeldLease): Promise<void> {
    if ((await held.renew(process, TIMEOUT_MS)) === "ended") this.#begin();
    else this.#hold(held);
  }

  #after(pauseMs: number, next: () => void): void {
    this.#world.scheduler.after(pauseMs, () => {
      if (!this.#isOver) next();
    });
  }

  /** A running process, of this cluster if one is given. */
  #anyProcess(cluster: ClusterId | undefined): NodeProcess | undefined {
    const running = this.#world.machines
      .flatMap(({ process }) => process ?? [])
      .filter(({ identity }) => cluster === undefined || identity.cluster === cluster);
    return running.length === 0 ? undefined : this.#dice.pick(running);
  }
}
