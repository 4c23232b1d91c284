/** Clients of whole nodes that fill ranges, delete them in slices, and read them meanwhile, through any node. */
import { CaucusError } from "@caucus/base";
import { type Command, listLeases, openDeletion, readStateLevel, STATE_LEVEL } from "@caucus/kv";
import type { WriteOptions } from "@caucus/node";
import type { ClusterId } from "@caucus/raft";
import { Dice } from "../../kernel/dice.ts";
import { countMeetings } from "../../raft/slices/meetings.ts";
import { RANGE_LOCK, RangeDraw } from "../../raft/slices/range-draw.ts";
import type { NodesCluster } from "../node-machine.ts";
import type { NodeProcess } from "../node-process.ts";
import { HeldDeletionTrial } from "./held-deletion-trial.ts";
import { listInPages } from "./lister.ts";
import {
  countOf,
  getOf,
  leaseOf,
  leasesFrom,
  listOf,
  lockOf,
  transactionOf,
} from "./range-reads.ts";
import { RangeRequests } from "./range-requests.ts";

const WRITERS = 3;
/** Above the ids of all other leases, but for those that the state chooses. */
const FIRST_LEASE = 5_000_000n;
const TTL_MS = 3_000;
const PAUSE_MS = 200;
const TIMEOUTS_MS = [300, 300, 3_000];
/** Mean time between two slices, in ms: one of these. With 0, the leader goes at its own pace. */
const SLICE_PAUSES_MS = [0, 100, 300];

interface Writer {
  readonly draw: RangeDraw;
  readonly lease: bigint;
  session: number | undefined;
  sequence: number;
}

export class RangeClients {
  readonly #world: NodesCluster;
  readonly #dice: Dice;
  readonly #clusters = new Map<ClusterId, RangeRequests>();
  #isOver = false;

  constructor(world: NodesCluster) {
    this.#world = world;
    this.#dice = new Dice(world.options.seed, "range clients");
  }

  run(): void {
    const { machines, options, suite } = this.#world;
    if (options.deletesRanges !== true) return;
    const meanMs = this.#dice.pick(SLICE_PAUSES_MS);
    suite.observe({
      began: ({ label }, cluster) => {
        const machine = machines[label - 1];
        const driver = machine?.process?.driver;
        const requests = this.#clusters.get(cluster) ?? this.#begin(cluster);
        if (driver) requests?.slowDown(driver, () => this.#dice.exponential(meanMs));
        machine?.directory.shrink();
      },
    });
  }

  end(): void {
    this.#isOver = true;
  }

  /** N352, N354: names a deletion or a lease that has not ended yet; undefined if all have. */
  left(): string | undefined {
    for (const requests of this.#clusters.values()) {
      for (const { stateImage, status } of requests.processes()) {
        if (status.role !== "leader") continue;
        const open = openDeletion(stateImage);
        if (open !== undefined) return `the deletion of revision ${open.revision} has not ended`;
        const own = listLeases(stateImage, FIRST_LEASE, WRITERS).find(
          ({ ttlMs }) => ttlMs === TTL_MS,
        );
        if (own !== undefined) return `lease ${own.lease} has not ended`;
      }
    }
    return undefined;
  }

  /** Call this at rest. */
  async tryHeldDeletions(): Promise<void> {
    for (const requests of this.#clusters.values())
      await new HeldDeletionTrial(this.#world, requests, this.#dice).run();
  }

  #begin(cluster: ClusterId): RangeRequests | undefined {
    const { counters, suite } = this.#world;
    const raft = suite.raft(cluster);
    if (raft === undefined) return undefined;
    countMeetings(raft, counters);
    const requests = new RangeRequests(this.#world, cluster, raft.reference);
    this.#clusters.set(cluster, requests);
    for (let id = 1n; id <= WRITERS; id++) {
      const lease = FIRST_LEASE + id;
      const draw = new RangeDraw({
        dice: this.#dice,
        lease,
        ttlMs: TTL_MS,
        writesCheckpoints: false,
      });
      const writer: Writer = { draw, lease, session: undefined, sequence: 0 };
      void this.#repeat(requests, (process) => this.#write(requests, process, writer));
      void this.#repeat(requests, (process) => this.#read(requests, process, writer));
    }
    const dice = new Dice(this.#world.options.seed, "lister");
    let own: NodeProcess | undefined;
    void this.#repeat(requests, (process) => {
      if (own === undefined || !requests.processes().includes(own)) own = process;
      return listInPages(requests, own, dice);
    });
    return requests;
  }

  async #repeat(
    requests: RangeRequests,
    act: (process: NodeProcess) => Promise<void>,
  ): Promise<void> {
    for (;;) {
      const pauseMs = this.#dice.exponential(PAUSE_MS);
      await new Promise<void>((go) => void this.#world.scheduler.after(pauseMs, go));
      if (this.#isOver) return;
      const ready = requests
        .processes()
        .filter(({ stateImage }) => readStateLevel(stateImage) >= STATE_LEVEL.slicedDeletions);
      if (ready.length > 0) await act(this.#dice.pick(ready));
    }
  }

  async #write(requests: RangeRequests, process: NodeProcess, writer: Writer): Promise<void> {
    const { draw, session } = writer;
    const drawn: Command = session === undefined ? { kind: "open-session" } : draw.next();
    const command = drawn.kind === "fenced" ? drawn.command : drawn;
    const sequence = ++writer.sequence;
    const hasTag = session !== undefined && this.#dice.chance(0.5);
    const options = {
      timeoutMs: this.#dice.pick(TIMEOUTS_MS),
      fencing: drawn.kind === "fenced" ? { lock: drawn.lock, token: drawn.token } : undefined,
      session: hasTag ? { session, sequence, lowestUnanswered: sequence } : undefined,
    } satisfies WriteOptions;
    let answer = await requests.write(process, command, options);
    if (hasTag && answer instanceof CaucusError && answer.outcome === "unknown" && !this.#isOver)
      answer = await requests.write(process, command, options);
    if (answer instanceof Error) {
      draw.refused(command, answer instanceof CaucusError && answer.reason === "unknown_lease");
    } else if (answer.result.kind === "session") {
      [writer.session, writer.sequence] = [answer.result.session, 0];
    } else draw.answered(command, answer.result);
  }

  async #read(
    requests: RangeRequests,
    process: NodeProcess,
    { draw, lease }: Writer,
  ): Promise<void> {
    const dice = this.#dice;
    const range = draw.anyRange();
    const ofKeys = [getOf(draw.anyKey()), listOf(range), countOf(range)];
    const ofLeases = [leaseOf(lease), leasesFrom(lease)];
    const read = dice.pick([
      ...ofKeys,
      ...ofKeys,
      transactionOf(range),
      lockOf(RANGE_LOCK),
      ...ofLeases,
    ]);
    const isPast = ofKeys.includes(read) && dice.chance(0.2);
    await requests.read(process, read, {
      timeoutMs: dice.pick(TIMEOUTS_MS),
      consistency: dice.pick(["linearizable", "local"] as const),
      revision: isPast ? Math.max(1, draw.revision - dice.integer(3)) : undefined,
    });
  }
}
