/** Simulated clients of a cluster of whole nodes. */
import { getRecord } from "@caucus/kv";
import { HANGING_DISK_MS } from "@caucus/node/testing";
import type { ClusterId } from "@caucus/raft";
import type { Dice } from "../kernel/dice.ts";
import type { NodesCluster } from "./node-machine.ts";
import type { NodeProcess } from "./node-process.ts";

const encoder = new TextEncoder();

const READ_TIMEOUT_MS = 3_000;

/** A write that was acknowledged, in the cluster that acknowledged it. */
interface Acknowledged {
  readonly cluster: ClusterId;
  readonly key: string;
}

/** Timeouts of clients, in ms. The shortest one expires during many stalls. */
const TIMEOUTS_MS = [500, 3_000, 3_000];

/**
 * How long after a stall a node assumes that incoming requests may have been waiting, plus one
 * tick, in ms.
 */
const BACKLOG_MS_MAX = 1_100;

/** Clients that write each key once, through any node, and remember the acknowledged writes. */
export class NodesClients {
  readonly #world: NodesCluster;
  readonly #dice: Dice;
  readonly #acknowledged: Acknowledged[] = [];
  #writes = 0;
  #isOver = false;

  constructor(world: NodesCluster, dice: Dice) {
    this.#world = world;
    this.#dice = dice;
  }

  run(): void {
    for (let client = 1; client <= this.#world.options.clients; client++) this.#repeat();
  }

  end(): void {
    this.#isOver = true;
  }

  /** Acknowledged writes of this node's cluster that are missing on the node. */
  missingOn(process: NodeProcess): readonly string[] {
    return this.#acknowledged
      .filter(({ cluster }) => cluster === process.identity.cluster)
      .filter(({ key }) => !isHeldBy(process, key))
      .map(({ key }) => key);
  }

  /**
   * Acknowledged writes that are in none of the files saved by members of their cluster. The node
   * that acknowledged a write may have lost it in a crash, but a quorum of other disks had it
   * (R18).
   */
  unkept(): readonly string[] {
    return this.#acknowledged.flatMap(({ cluster, key }) => {
      const files = this.#world.machines.flatMap(
        ({ directory }) => directory.fileFor(cluster) ?? [],
      );
      const isKept = files.some((file) => file.includes(`{"key":"${key}",`));
      return files.length === 0 || isKept ? [] : [key];
    });
  }

  #repeat(): void {
    this.#world.scheduler.after(this.#dice.exponential(this.#world.options.clientPauseMs), () => {
      if (this.#isOver) return;
      const running = this.#world.machines.flatMap(({ process }) => process ?? []);
      if (running.length > 0) {
        if (this.#dice.chance(0.7)) this.#write(this.#dice.pick(running));
        else this.#read(this.#dice.pick(running));
      }
      this.#repeat();
    });
  }

  #read(process: NodeProcess): void {
    const { counters, scheduler, suite } = this.#world;
    const sentMs = scheduler.nowMs;
    const consistency = this.#dice.pick(["linearizable", "local"] as const);
    process.enter(() => {
      process.member.service
        .get(encoder.encode(`w${this.#writes}`), { consistency, timeoutMs: READ_TIMEOUT_MS })
        .then(
          () => {
            counters.add("read answered");
            suite.served(process, sentMs);
          },
          () => {},
        );
    });
  }

  #write(process: NodeProcess): void {
    const { counters, scheduler, suite, trace } = this.#world;
    const sentMs = scheduler.nowMs;
    const timeoutMs = this.#dice.pick(TIMEOUTS_MS);
    const key = `w${++this.#writes}`;
    const bytes = encoder.encode(key);
    const command = { kind: "put", key: bytes, value: bytes } as const;
    suite.sending(process, key, sentMs + timeoutMs);
    process.enter(() => {
      process.write(command, { timeoutMs }).then(
        () => {
          const { cluster } = process.identity;
          counters.add("write acknowledged");
          trace.record("outcome", process.label, this.#writes, 1, `${key} acknowledged`);
          if (cluster !== undefined) {
            this.#acknowledged.push({ cluster, key });
          }
          suite.served(process, sentMs);
          // A stopping node still completes writes if it can, but no longer serves reads.
          if (process.copiedMs !== undefined) return;
          const { isPaused, state } = process.member.service.status();
          if (state !== "running") return;
          const ageMs = scheduler.nowMs - sentMs;
          // N50: While the local disk hangs or is full, the local state may lack acknowledged writes.
          if (isPaused || (process.driver?.view().diskWaitMs ?? 0) >= HANGING_DISK_MS) return;
          // N51: A request that may have arrived during a stall counts as having waited for the
          // whole stall.
          if (sentMs < process.machine.stalledUntilMs + BACKLOG_MS_MAX) return;
          const isHeld = isHeldBy(process, key);
          suite.acknowledged(process, { key, timeoutMs, ageMs, isHeld });
        },
        (thrown: unknown) => {
          const why = thrown instanceof Error ? thrown.message : String(thrown);
          if (why.includes("quorum")) counters.add("write unknown");
          if (why.includes("timed out before")) counters.add("write too late");
          trace.record("outcome", process.label, this.#writes, 0, `${key}: ${why}`);
        },
      );
    });
  }
}

function isHeldBy({ stateImage }: NodeProcess, key: string): boolean {
  const reader = { get: (bytes: Uint8Array) => stateImage.get(bytes) };
  return getRecord(reader as never, encoder.encode(key)) !== undefined;
}
