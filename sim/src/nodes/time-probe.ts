import { readCounters, STATE_LEVEL, type StateCounters } from "@caucus/kv";
import type { NodesCluster } from "./node-machine.ts";
import type { NodeProcess } from "./node-process.ts";

/** Pause between two writes whose times are compared, in ms. */
const PAUSE_MS = 500;
/** How much older than its entry a stamp may be because of ticks and delays, in ms. */
const SLACK_MS = 150;
/**
 * How far the date of an entry may be from true time, in ms. Nodes tolerate 5 seconds before they
 * correct it.
 */
const DATE_ERROR_MS_MAX = 6_000;

interface Sample {
  readonly process: NodeProcess;
  readonly atMs: number;
  readonly times: StateCounters;
}

const encoder = new TextEncoder();

/**
 * Writes through each leader of a healed cluster, to check that the replicated time advances and
 * the dates are right again, however wrong the clocks were. If time stood still, nothing would
 * expire.
 */
export class TimeProbe {
  readonly #world: NodesCluster;
  readonly #samples = new Map<string, Sample>();
  readonly #right = new Set<string>();
  #nextMs = 0;
  #missing: string | undefined = "no write has told of time yet";

  constructor(world: NodesCluster) {
    this.#world = world;
  }

  /** Call after each step. Returns what is still wrong; undefined once nothing is. */
  look(): string | undefined {
    const { nowMs } = this.#world.scheduler;
    if (nowMs < this.#nextMs || this.#missing === undefined) return this.#missing;
    this.#nextMs = nowMs + PAUSE_MS;
    const leaders = this.#world.machines.flatMap(({ process }) =>
      process?.status.role === "leader" ? [process] : [],
    );
    for (const leader of leaders) this.#write(leader);
    const isRight = leaders.every(({ identity }) => this.#right.has(identity.cluster ?? ""));
    if (isRight && leaders.length > 0) this.#missing = undefined;
    return this.#missing;
  }

  #write(process: NodeProcess): void {
    const key = encoder.encode("time");
    process.enter(() => {
      process.write({ kind: "put", key, value: key }, { timeoutMs: PAUSE_MS }).then(
        () => this.#compare(process),
        (thrown: unknown) => {
          this.#missing = String(thrown);
        },
      );
    });
  }

  #compare(process: NodeProcess): void {
    const { cluster = "" } = process.identity;
    const image = process.stateImage;
    const atMs = this.#world.scheduler.nowMs;
    const times = readCounters({ get: (key) => image.get(key) });
    const before = this.#samples.get(cluster);
    this.#samples.set(cluster, { process, atMs, times });
    if (before?.process !== process || this.#missing === undefined) return;
    const lostMs = atMs - before.atMs - (times.elapsedMs - before.times.elapsedMs);
    const wrongMs = times.dateMs - process.machine.clock.trueWallMs();
    // An old build keeps the cluster at the first level, where time works as in Caucus 0.1.0.
    if (times.level < STATE_LEVEL.replicatedTime) this.#right.add(cluster);
    else if (lostMs > SLACK_MS)
      this.#missing = `the replicated time lost ${lostMs} ms between two writes`;
    else if (Math.abs(wrongMs) > DATE_ERROR_MS_MAX) this.#missing = `dates are ${wrongMs} ms ahead`;
    else this.#right.add(cluster);
  }
}
