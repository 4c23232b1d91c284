/**
 * How voters are spread over zones. Pure. All members without a zone count as one zone, so in a cluster
 * without zones every choice is as good as any other.
 */
import { type Configuration, isJoint, type MemberKey } from "@caucus/raft";
import { type AutopilotState, answersNow } from "./autopilot-state.ts";

type Keys = readonly MemberKey[];
type Members = Pick<Configuration, "learners" | "members" | "voters">;
type Placed = Pick<AutopilotState, "placements" | "policy">;

/**
 * N276: the learners that the spread needs, whether they answer or not. With learners in place of some
 * voters, the cluster would survive the loss of one more zone, and the zones of these have too few voters.
 */
export function neededLearners(members: Members, state: Placed): Keys {
  const zones = members.voters.map((key) => zoneIn(state, key));
  if (bestTolerance(members, state) <= toleranceOf(zones, zones.length)) return [];
  const most = Math.max(...zones.map((zone) => countOf(zone, zones)));
  return eligibleLearners(members, state).filter(
    (key) => most - countOf(zoneIn(state, key), zones) >= 2,
  );
}

/** The tolerance that swaps of voters for learners could reach, if all members were alive. */
function bestTolerance(members: Members, state: Placed): number {
  const voterCount = members.voters.length;
  // The first member of each zone, then the second of each, and so on, give the best spread.
  const best = [...members.voters, ...eligibleLearners(members, state)]
    .map((key) => zoneIn(state, key))
    .map((zone, at, zones) => ({ zone, rank: countOf(zone, zones.slice(0, at)) }))
    .sort((a, b) => a.rank - b.rank)
    .slice(0, voterCount)
    .map(({ zone }) => zone);
  return toleranceOf(best, voterCount);
}

function eligibleLearners({ learners, members }: Members, { placements, policy }: Placed): Keys {
  const paused = members.filter(({ label }) => policy.paused.includes(label)).map(({ key }) => key);
  return learners.filter((key) => !placements.get(key)?.isStandby && !paused.includes(key));
}

function zoneIn({ placements }: Placed, key: MemberKey): string {
  return placements.get(key)?.zone ?? "";
}

function countOf(zone: string, zones: readonly string[]): number {
  return zones.filter((each) => each === zone).length;
}

/** How many zones may fail, whichever they are, before the voters in `zones` are no majority of `voterCount`. */
function toleranceOf(zones: readonly string[], voterCount: number): number {
  const counts = [...new Set(zones)].map((zone) => countOf(zone, zones));
  let [left, lost] = [zones.length, 0];
  for (const count of counts.sort((a, b) => b - a)) {
    left -= count;
    if (2 * left > voterCount) lost++;
  }
  return lost;
}

export class Spread {
  readonly #state: AutopilotState;
  readonly #isLive: (key: MemberKey) => boolean;

  constructor(state: AutopilotState, reachableMs: number) {
    this.#state = state;
    this.#isLive = (key) => answersNow(state, key, reachableMs);
  }

  zoneOf(key: MemberKey): string {
    return zoneIn(this.#state, key);
  }

  /** So many of `spares`, each from the zone that has the fewest voters by then. Among equals, the first. */
  best(voters: Keys, spares: Keys, count: number): Keys {
    const crowding = (key: MemberKey, among: Keys): number => this.#sharingZone(key, among).length;
    const live = voters.filter(this.#isLive);
    const [first, ...rest] = spares.toSorted(
      (a, b) => crowding(a, live) - crowding(b, live) || crowding(a, voters) - crowding(b, voters),
    );
    return first === undefined || count === 0
      ? []
      : [first, ...this.best([...voters, first], rest, count - 1)];
  }

  /** N270: whether these voters would survive fewer losses of a zone: now, or once the silent ones are back. */
  isWorse(after: Keys): boolean {
    const { configuration } = this.#state;
    const { voters } = configuration;
    // The voters never shrink by themselves, so more of them can be too many for a zone that returns.
    const isGrowth = after.length > voters.length;
    if (isGrowth && this.#tolerance(after, () => true) < bestTolerance(configuration, this.#state))
      return true;
    return [this.#isLive, () => true].some(
      (counts) => this.#tolerance(after, counts) < this.#tolerance(voters, counts),
    );
  }

  /** N271: the first of some swaps after which the cluster survives the loss of one more zone. */
  mending(
    spares: Keys,
    isMovable: (key: MemberKey) => boolean,
  ): readonly [added: MemberKey, demoted: MemberKey] | undefined {
    const {
      configuration: { voters },
      self,
    } = this.#state;
    // While the members are being given their zones one by one, the spread is not known yet.
    if (voters.some((key) => this.zoneOf(key) === "")) return undefined;
    let first: readonly [MemberKey, MemberKey] | undefined;
    for (let now = voters; ; ) {
      const live = now.filter(this.#isLive);
      const crowding = (key: MemberKey): number => this.#sharingZone(key, live).length;
      const [added] = this.best(
        now,
        spares.filter((key) => !now.includes(key) && this.zoneOf(key) !== ""),
        1,
      );
      const [demoted] = live
        .filter(isMovable)
        .sort((a, b) => crowding(b) - crowding(a) || Number(a === self) - Number(b === self));
      if (added === undefined || demoted === undefined || crowding(demoted) - crowding(added) < 2)
        return undefined;
      now = now.map((key) => (key === demoted ? added : key));
      if (this.isWorse(now)) return undefined;
      first ??= [added, demoted];
      if (this.#tolerance(now, this.#isLive) > this.#tolerance(voters, this.#isLive)) return first;
    }
  }

  /** A sentence for each zone without which too few voters would answer. */
  criticalZones(): readonly string[] {
    const { voters } = this.#state.configuration;
    const live = voters.filter(this.#isLive);
    return this.#byZone(live)
      .filter(([, count]) => 2 * (live.length - count) <= voters.length)
      .map(([zone, count]) => {
        const name = zone === "" ? "the voters without a zone" : `zone ${zone}`;
        return `${name} must not fail: only ${live.length - count} of the ${voters.length} voters would answer`;
      });
  }

  /** Says whether a zone may fail. Until a change is complete, the old voters are needed too. */
  verdict(): string {
    const { configuration, isSettled } = this.#state;
    const critical = this.criticalZones();
    if (critical.length > 0) return critical.join("; ");
    return isSettled && !isJoint(configuration)
      ? "the cluster survives the loss of any one zone"
      : "the members or the leader are changing, so it is not yet known whether a zone may fail";
  }

  #tolerance(voters: Keys, counts: (key: MemberKey) => boolean): number {
    const zones = voters.filter(counts).map((key) => this.zoneOf(key));
    return toleranceOf(zones, voters.length);
  }

  /** The largest comes first. */
  #byZone(keys: Keys): [zone: string, count: number][] {
    const counts = new Map(
      keys.map((key) => [this.zoneOf(key), this.#sharingZone(key, keys).length]),
    );
    return [...counts].sort(([, a], [, b]) => b - a);
  }

  #sharingZone(key: MemberKey, among: Keys): Keys {
    return among.filter((other) => this.zoneOf(other) === this.zoneOf(key));
  }
}
