/** Decides whether a leader limps, and for how long the next hand-over must wait (docs/design/membership.md). Pure. */
import type { MemberKey } from "@caucus/raft";
import type { RoundTrip, VoterPace } from "../../admin/admin-reports.ts";

/** A leader limps if it takes so many times as long as another voter would, and this much more. */
const SLOWER_FACTOR = 3;
const MARGIN_MS = 15;
/** An event loop that is active for more than this share of the time makes every call wait. */
const SATURATED_SHARE = 0.8;
/** With the default pause, the longest one is 21 hours. */
const DOUBLINGS_MAX = 7;

const UNKNOWN = { medianMs: Infinity, leastMs: Infinity };

export interface PaceView {
  readonly self: MemberKey;
  readonly voters: readonly MemberKey[];
  /** What the voters have measured lately, this one too. */
  readonly paces: ReadonlyMap<MemberKey, VoterPace>;
  /** The shares of the time in which this process has had a processor, and its event loop has had work. */
  readonly processorShare: number;
  readonly activeShare: number;
}

export interface Verdict {
  /** How long this leader takes to reach a majority. */
  readonly ownMs: number;
  /** The voters that would be several times quicker, the quickest first. */
  readonly quicker: readonly { readonly key: MemberKey; readonly majorityMs: number }[];
}

/** N273. The part of the leader's time in which it was working would move along, so it counts for each voter. */
export function judgeLeader(view: PaceView): Verdict {
  const { activeShare, processorShare, self, voters } = view;
  const { leastMs, medianMs: ownMs } = toMajority(view, self);
  // Unless the event loop is never idle, the quickest round trip is the distance alone.
  const waitedMs = activeShare > SATURATED_SHARE ? ownMs : ownMs - leastMs;
  const loadMs = Math.min(1, processorShare) * waitedMs;
  const quicker = voters
    .map((key) => ({ key, majorityMs: toMajority(view, key).medianMs }))
    .filter(({ majorityMs }) => ownMs > SLOWER_FACTOR * (majorityMs + loadMs) + MARGIN_MS)
    .sort((a, b) => a.majorityMs - b.majorityMs);
  return { ownMs, quicker: Number.isFinite(ownMs) ? quicker : [] };
}

/** The round trip to the last voter that `from` needs for a majority. */
function toMajority({ paces, voters }: PaceView, from: MemberKey): Omit<RoundTrip, "key"> {
  const measured = (one: MemberKey, other: MemberKey): readonly RoundTrip[] =>
    paces.get(one)?.roundTrips.filter(({ key }) => key === other) ?? [];
  const trips = voters.map((to) => {
    if (to === from) return { medianMs: 0, leastMs: 0 };
    // A starved process pings only while it runs, so its stalls show in the pings that it answers.
    const both = [...measured(from, to), ...measured(to, from)];
    return both.sort((a, b) => b.medianMs - a.medianMs)[0] ?? UNKNOWN;
  });
  return trips.sort((a, b) => a.medianMs - b.medianMs)[voters.length >> 1] ?? UNKNOWN;
}

/**
 * N275: how often the pause after a hand-over that is made now is doubled; undefined while the last
 * pause lasts. If one is needed again so soon after that, the last one did not help.
 */
export function nextDoublings(
  last: { readonly doublings: number; readonly agoMs: number },
  firstPauseMs: number,
): number | undefined {
  const doublings = Math.min(last.doublings, DOUBLINGS_MAX);
  const pauseMs = firstPauseMs * 2 ** doublings;
  if (last.agoMs < pauseMs) return undefined;
  return last.agoMs < 2 * pauseMs ? doublings + 1 : 0;
}
