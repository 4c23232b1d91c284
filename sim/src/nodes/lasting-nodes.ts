import { readIntention } from "@caucus/node/testing";
import { Dice } from "../kernel/dice.ts";
import {
  askAll,
  type LastingWorld,
  lastingTimes,
  type Phase,
} from "../raft/lasting/lasting-world.ts";
import { latestLeader } from "../raft/latest-leader.ts";
import type { FoundingGuard } from "./founding-guard.ts";
import type { NodesCluster } from "./node-machine.ts";
import type { NodesNemesis } from "./nodes-nemesis.ts";
import { SteadyHolder } from "./steady-holder.ts";

/** N102: a member that confirms no read trusts a token for so long, in ms. */
const RIGHTS_STALE_MS = 10_000;
/** Above the ids of all other leases. */
const FIRST_LEASE = 3_000_000n;
const LEASES_PER_PHASE = 10_000n;

export interface LastingNodesParts {
  readonly world: NodesCluster;
  readonly guard: FoundingGuard;
  readonly nemesis: NodesNemesis;
  readonly limitMs: number;
}

/** Runs the phases of lasting faults on whole nodes, each with a client of its own. */
export class LastingNodes {
  readonly #parts: LastingNodesParts;
  readonly #dice: Dice;
  #firstLease = FIRST_LEASE;

  constructor(parts: LastingNodesParts) {
    this.#parts = parts;
    this.#dice = new Dice(parts.world.options.seed, "lasting faults");
  }

  /** Does nothing unless there is exactly one cluster: what a second one must do is not to serve. */
  *run(phase: (world: LastingWorld) => Phase): Phase {
    const { world } = this.#parts;
    const identities = world.machines.map(({ directory }) => directory.identity);
    const [cluster, second] = new Set(identities.flatMap((identity) => identity.cluster ?? []));
    const isYielding = identities.some((current) => readIntention({ current })?.kind === "yields");
    if (cluster === undefined || second !== undefined || isYielding) return;
    this.#firstLease += LEASES_PER_PHASE;
    const holder = new SteadyHolder(world, this.#firstLease);
    const lasting = this.#worldOf(cluster, holder);
    yield* phase(lasting);
    yield* this.#checkLease(lasting, holder);
    holder.end();
  }

  /** The end of a lease may wait in the leader's log, and shows only once writes go on. */
  *#checkLease(lasting: LastingWorld, holder: SteadyHolder): Phase {
    const { machines, reads, scheduler, suite, write } = lasting;
    if (!holder.isHolding) return;
    for (const endMs = scheduler.nowMs + lasting.limitMs; scheduler.nowMs < endMs; ) {
      const own = machines.filter(({ node }) => node && node === latestLeader(lasting));
      holder.serveThrough(own);
      const failure =
        (yield* askAll(lasting, { write }, own)) ?? (yield* askAll(lasting, reads, own));
      if (own.length > 0 && failure === undefined) return;
    }
    suite.report("Liveness", `${lasting.limitMs} ms after lasting faults, no leader serves`);
  }

  #worldOf(cluster: string, holder: SteadyHolder): LastingWorld {
    const { guard, limitMs, nemesis, world } = this.#parts;
    const times = lastingTimes(world.options);
    const { read, renew, write } = holder;
    return {
      ...world,
      dice: this.#dice,
      networks: [world.network, world.gossipNetwork],
      ...times,
      steadyMs: times.steadyMs + (world.options.isSecured ? RIGHTS_STALE_MS : 0),
      limitMs,
      write,
      reads: holder.hasLease ? { read, renewal: renew } : { read },
      voterSets: () => (guard.hasYoungCluster() ? undefined : guard.voterSets()),
      isIntact: (key) => guard.isWhole(key),
      setFull: world.options.hasDiskSpace
        ? ({ key }, isFull) => world.directories.get(key)?.setFull(isFull)
        : undefined,
      leftAlone: nemesis.leftAlone,
      observe: (checker) => world.suite.raft(cluster)?.observe(checker),
      serveThrough: (machines) => holder.serveThrough(machines),
    };
  }
}
