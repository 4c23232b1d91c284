import type { MembershipPolicy } from "@caucus/kv";
import type { Configuration, LogIndex, MemberKey, PeerProgress, RaftStatus } from "@caucus/raft";
import type { NodeTransport } from "../../runtime/node-rpc.ts";
import type { MemberContext } from "../../upkeep/member-job.ts";
import type { AutopilotState } from "./autopilot-state.ts";
import type { JoinHistory } from "./join-history.ts";
import { neededLearners } from "./zone-rules.ts";

/**
 * The log index of the first configuration. While it is in force, the members have never changed.
 */
const FIRST_INDEX: LogIndex = 1;

/**
 * Interval for reading gossip, in ms. Gossip is not read on every call, because it may know a
 * thousand nodes, of which only a few are members.
 */
const READ_GOSSIP_EVERY_MS = 500;

/**
 * The time between two calls adds at most this much to a member's silence, in ms. If more time has
 * passed than the longest rest of autopilot, this process may have been paused.
 */
const UNWATCHED_MS_MAX = 1_300;

export interface LeaderObserverParts
  extends Pick<MemberContext, "clock" | "gossip" | "raft" | "reachableMs"> {
  readonly self: MemberKey;
  readonly transport: Pick<NodeTransport, "silentMs">;
  readonly policy: () => MembershipPolicy;
  readonly placements?: () => AutopilotState["placements"];
  /** A member that was silent for this long has had an outage, and not just a restart. Default: never. */
  readonly absenceMs?: number;
  readonly neededLevel: () => number;
  readonly history: Pick<JoinHistory, "recentRequests">;
}

/**
 * Records what this member sees of the others, as the basis for its decisions when it leads. Every
 * member does this, even if it does not lead, so no waiting period starts again when the leader
 * changes (N47). Silence does not count while this member could not have noticed an answer: before
 * it started, while its process was paused, and just after it became the leader.
 */
export class LeaderObserver {
  readonly #parts: LeaderObserverParts;
  #voters = "";
  #votersSinceMs: number;
  #gossipReadMs = Number.NEGATIVE_INFINITY;
  #lookedMs: number;
  /** How long this node has watched gossip, in ms. */
  #watchedMs = 0;
  /** The value of `#watchedMs` when gossip last showed each member alive. */
  readonly #gossipSeenMs = new Map<MemberKey, number>();
  /** The learners that gossip has shown alive since they became learners. */
  #spares: ReadonlySet<MemberKey> = new Set();
  #demoted: ReadonlySet<MemberKey> = new Set();
  #absent: ReadonlySet<MemberKey> = new Set();
  #returnedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: LeaderObserverParts) {
    this.#parts = parts;
    this.#lookedMs = parts.clock.monotonicMs();
    this.#votersSinceMs = this.#lookedMs;
  }

  /**
   * Updates what this node has seen. Returns what it knows as the leader; undefined if it does not
   * lead. Call this often, and whenever the state of Raft has changed.
   */
  observe(): AutopilotState | undefined {
    const { history, clock, raft, self } = this.#parts;
    const status = raft.status();
    const nowMs = clock.monotonicMs();
    this.#note(status, nowMs);
    if (status.role !== "leader") return undefined;
    const policy = this.#parts.policy();
    const { configuration, configurationIndex } = status;
    return {
      cluster: raft.cluster,
      self,
      configuration,
      configurationIndex,
      // The policy is read from the applied state, which must include that of earlier leaders.
      isSettled:
        status.appliedTerm === status.term &&
        status.isConfigurationCommitted &&
        !status.isTransferring,
      votersSinceMs: nowMs - this.#votersSinceMs,
      returnSinceMs: nowMs - this.#returnedMs,
      peers: status.peers.map((peer) => ({
        key: peer.key,
        matchIndex: peer.matchIndex,
        lagMs: peer.lagMs,
        silentMs: this.#silentMs(peer, this.#parts.reachableMs),
        awayMs: this.#silentMs(peer, 0),
        gossipSilentMs: this.#watchedMs - (this.#gossipSeenMs.get(peer.key) ?? 0),
        isReplicating: peer.progress === "replicate",
        hasAnswered: peer.hasAnswered,
      })),
      candidates: candidatesOf(configuration, policy, history.recentRequests()),
      demoted: this.#demoted,
      policy,
      placements: this.#placements(),
      stateLevel: this.#parts.neededLevel(),
    };
  }

  /**
   * A peer that has not yet answered this leader may have been silent since before the leader was
   * elected. The transport knows for how long, because every member keeps a stream to every other
   * one. But the peer first gets `reachableMs` to answer, because it may be back by now.
   */
  #silentMs({ hasAnswered, key, lastContactMs }: PeerProgress, reachableMs: number): number {
    const { transport } = this.#parts;
    if (hasAnswered || lastContactMs < reachableMs) return lastContactMs;
    return Math.max(lastContactMs, transport.silentMs(key));
  }

  #note({ configuration, configurationIndex, peers }: RaftStatus, nowMs: number): void {
    const voters = votersText(configuration);
    if (voters !== this.#voters) {
      this.#voters = voters;
      this.#votersSinceMs = nowMs;
    }
    this.#watchedMs += Math.min(nowMs - this.#lookedMs, UNWATCHED_MS_MAX);
    this.#lookedMs = nowMs;
    if (configurationIndex === FIRST_INDEX) this.#votersSinceMs = Number.NEGATIVE_INFINITY;
    this.#noteReturns(configuration, nowMs);
    // N33: a leader may be about to replace a silent member for good, so it must know if that one has just returned.
    const isAnySilent = peers.some(({ lastContactMs }) => lastContactMs >= this.#parts.reachableMs);
    if (!isAnySilent && nowMs - this.#gossipReadMs < READ_GOSSIP_EVERY_MS) return;
    this.#gossipReadMs = nowMs;
    const members = new Set(configuration.members.map(({ key }) => key));
    for (const key of this.#gossipSeenMs.keys()) {
      if (!members.has(key)) this.#gossipSeenMs.delete(key);
    }
    for (const { key, isLive } of this.#parts.gossip()) {
      if (isLive && key !== undefined && members.has(key))
        this.#gossipSeenMs.set(key, this.#watchedMs);
    }
    this.#noteLearners(configuration);
  }

  #noteReturns({ members }: Configuration, nowMs: number): void {
    const { absenceMs = Number.POSITIVE_INFINITY, transport } = this.#parts;
    const keys = members.map(({ key }) => key);
    const absent = new Set(keys.filter((key) => transport.silentMs(key) >= absenceMs));
    if (keys.some((key) => this.#absent.has(key) && !absent.has(key))) this.#returnedMs = nowMs;
    this.#absent = absent;
  }

  /**
   * N277: the state does not record why a member is a learner. One that the spread needs, and that has
   * never been alive as a learner, is taken for a demoted voter. So a member that starts later knows it too.
   */
  #noteLearners(configuration: Configuration): void {
    const { learners } = configuration;
    const isLive = (key: MemberKey): boolean => this.#gossipSeenMs.get(key) === this.#watchedMs;
    this.#spares = new Set(learners.filter((key) => this.#spares.has(key) || isLive(key)));
    const unseen = learners.filter((key) => !this.#spares.has(key));
    const needed =
      unseen.length === 0
        ? []
        : neededLearners(configuration, {
            placements: this.#placements(),
            policy: this.#parts.policy(),
          });
    this.#demoted = new Set(unseen.filter((key) => this.#demoted.has(key) || needed.includes(key)));
  }

  #placements(): AutopilotState["placements"] {
    return this.#parts.placements?.() ?? new Map();
  }
}

/**
 * Learners that may become voters: all of them if membership is automatic, otherwise only those
 * that were told to join and are still asking. Paused labels are excluded, unless a voter holds the
 * label: the learner may then replace that voter.
 */
function candidatesOf(
  { learners, members, voters }: Configuration,
  policy: MembershipPolicy,
  asking: ReadonlyMap<MemberKey, boolean>,
): ReadonlySet<MemberKey> {
  const granted = new Set(
    members.filter(({ key }) => voters.includes(key)).map(({ label }) => label),
  );
  const candidates = members.filter(({ key, label }) => {
    if (!learners.includes(key)) return false;
    const isToldToJoin = asking.get(key) === false;
    if (!isToldToJoin && !policy.automatic) return false;
    return !policy.paused.includes(label) || granted.has(label);
  });
  return new Set(candidates.map(({ key }) => key));
}

function votersText({ outgoing, voters }: Configuration): string {
  return [[...voters].sort().join(), [...outgoing].sort().join()].join("|");
}
