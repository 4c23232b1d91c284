import type { Dice } from "./dice.ts";
import type { Scheduler } from "./scheduler.ts";

/** Seen from the side that is cut off: `in` blocks what it receives, `out` what it sends. */
export type CutDirection = "in" | "out" | "both";

/** Counts what the network does to packets. */
export interface NetworkCounters {
  add(name: "message lost" | "message delayed" | "message duplicated" | "message reordered"): void;
}

export interface NetworkOptions {
  readonly lossRate: number;
  readonly duplicateRate: number;
  /** Chance that a packet is delayed and overtaken by later ones. */
  readonly reorderRate: number;
  /** Chance of a delay far above the usual one. */
  readonly longDelayRate: number;
  readonly delayMsMin: number;
  readonly delayMsMax: number;
  /** Whether a link delivers in sending order, like a TCP connection. */
  readonly ordered: boolean;
}

const LONG_DELAY_FACTOR = 25;

/** Longest time that a packet can be in transit, in ms. */
export function transitMsMax({ delayMsMax }: NetworkOptions): number {
  return (1 + LONG_DELAY_FACTOR) * delayMsMax;
}

/** Directed links between machines, which are numbered from 1. Delivery is best effort. */
export class Network {
  readonly #scheduler: Scheduler;
  readonly #dice: Dice;
  readonly #counters: NetworkCounters;
  readonly #size: number;
  #options: NetworkOptions;
  #isCalm = false;
  /** Number of partitions that block each link. */
  readonly #blocked: number[];
  readonly #flakiness: number[];
  readonly #distancesMs = new Map<number, number>();
  readonly #throttled = new Set<number>();
  /** How often all links were healed. */
  #healings = 0;
  /** When the last packet on each link arrives. */
  readonly #lastArrivalMs: number[];

  constructor(
    machines: number,
    options: NetworkOptions,
    environment: { scheduler: Scheduler; dice: Dice; counters: NetworkCounters },
  ) {
    this.#size = machines + 1;
    this.#options = options;
    this.#scheduler = environment.scheduler;
    this.#dice = environment.dice;
    this.#counters = environment.counters;
    this.#blocked = new Array<number>(this.#size ** 2).fill(0);
    this.#flakiness = new Array<number>(this.#size ** 2).fill(0);
    this.#lastArrivalMs = new Array<number>(this.#size ** 2).fill(0);
  }

  isBlocked(from: number, to: number): boolean {
    return (this.#blocked[this.#link(from, to)] as number) > 0;
  }

  /**
   * Blocks this link until the returned function is called. If blocks overlap, the link opens when
   * the last one ends.
   */
  block(from: number, to: number): () => void {
    const link = this.#link(from, to);
    this.#blocked[link] = (this.#blocked[link] as number) + 1;
    const healings = this.#healings;
    return () => {
      // After a healing, the link can only be blocked by others.
      if (healings !== this.#healings) return;
      this.#blocked[link] = Math.max(0, (this.#blocked[link] as number) - 1);
    };
  }

  /**
   * Blocks what the machines of one side receive from all others, or send to them, or both, until
   * the returned function is called.
   */
  cutOff(side: readonly number[], direction: CutDirection): () => void {
    const ends: (() => void)[] = [];
    for (const one of side) {
      for (const other of this.#labels()) {
        if (side.includes(other)) continue;
        if (direction !== "in") ends.push(this.block(one, other));
        if (direction !== "out") ends.push(this.block(other, one));
      }
    }
    return () => {
      for (const end of ends) end();
    };
  }

  /** Adds loss on every link of one machine until the returned function is called. */
  makeLinksFlaky(one: number, lossRate: number): () => void {
    const setLoss = (rate: number): void => {
      for (const other of this.#labels()) {
        if (other === one) continue;
        this.#flakiness[this.#link(one, other)] = rate;
        this.#flakiness[this.#link(other, one)] = rate;
      }
    };
    setLoss(lossRate);
    return () => setLoss(0);
  }

  /** Every packet from or to this machine takes so much longer. */
  setDistance(machine: number, oneWayMs: number): void {
    this.#distancesMs.set(machine, oneWayMs);
  }

  /**
   * Until the returned function is called, small messages reach this machine as ever, but entries don't, and a
   * snapshot takes longer than its stream lasts.
   */
  throttle(machine: number): () => void {
    this.#throttled.add(machine);
    return () => void this.#throttled.delete(machine);
  }

  isThrottled(machine: number): boolean {
    return this.#throttled.has(machine);
  }

  /** Ends partitions and flaky links. */
  heal(): void {
    this.#healings++;
    this.#blocked.fill(0);
    this.#flakiness.fill(0);
  }

  /** Whether all faults have ended, including those in snapshot streams. */
  get isCalm(): boolean {
    return this.#isCalm;
  }

  /** From now on, nothing is lost or duplicated, and no delay is unusually long. */
  calm(): void {
    this.#isCalm = true;
    this.heal();
    this.#options = {
      ...this.#options,
      lossRate: 0,
      duplicateRate: 0,
      reorderRate: 0,
      longDelayRate: 0,
    };
  }

  /** `deliver` runs later, once, twice or never. */
  send(from: number, to: number, deliver: () => void): void {
    const link = this.#link(from, to);
    const options = this.#options;
    const dice = this.#dice;
    if (
      (this.#blocked[link] as number) > 0 ||
      dice.chance(this.#flakiness[link] ?? 0) ||
      dice.chance(options.lossRate)
    ) {
      this.#counters.add("message lost");
      return;
    }
    this.#sendOnce(link, deliver);
    if (dice.chance(options.duplicateRate)) {
      this.#counters.add("message duplicated");
      this.#sendOnce(link, deliver);
    }
  }

  /** Delay of one packet, in ms. */
  delayMs(): number {
    const { delayMsMin, delayMsMax, longDelayRate } = this.#options;
    const delayMs = this.#dice.uniform(delayMsMin, delayMsMax);
    if (!this.#dice.chance(longDelayRate)) return delayMs;
    this.#counters.add("message delayed");
    return delayMs + this.#dice.uniform(1, LONG_DELAY_FACTOR) * delayMsMax;
  }

  #sendOnce(link: number, deliver: () => void): void {
    const nowMs = this.#scheduler.nowMs;
    const last = this.#lastArrivalMs[link] ?? 0;
    let arrivalMs = nowMs + this.delayMs();
    for (const [machine, oneWayMs] of this.#distancesMs)
      if (machine === link % this.#size || machine === Math.floor(link / this.#size))
        arrivalMs += oneWayMs;
    if (this.#options.ordered && !this.#dice.chance(this.#options.reorderRate)) {
      arrivalMs = Math.max(arrivalMs, last);
    }
    if (arrivalMs < last) this.#counters.add("message reordered");
    else this.#lastArrivalMs[link] = arrivalMs;
    this.#scheduler.after(arrivalMs - nowMs, () => {
      // A partition also drops packets in transit.
      if ((this.#blocked[link] as number) > 0) this.#counters.add("message lost");
      else deliver();
    });
  }

  #labels(): readonly number[] {
    return Array.from({ length: this.#size - 1 }, (_, index) => index + 1);
  }

  #link(from: number, to: number): number {
    return from * this.#size + to;
  }
}
