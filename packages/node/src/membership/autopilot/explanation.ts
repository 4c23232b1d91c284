/** Explains the state of a cluster in sentences, as one member sees it. Pure. */
import { RECOVERY_ADVICE } from "@caucus/base";
import type { MembershipPolicy } from "@caucus/kv";
import {
  type ClusterId,
  type Configuration,
  isVoter,
  type Member,
  type MemberKey,
  memberOf,
  type RaftStatus,
} from "@caucus/raft";
import type { Explanation } from "../../api/cluster-administration.ts";
import { HANGING_DISK_MS } from "../../replica/node-status.ts";

/** A voter whose log lags by this much, in ms, can't help to commit new entries. */
const LATE_MS = 3_000;

export interface ExplanationView {
  readonly raft: RaftStatus;
  readonly leader: Member | undefined;
  /** Whether the leader was asked and did not respond. */
  readonly isLeaderSilent: boolean;
  /**
   * The member that asked for the explanation. `departure` says what would happen if it stopped.
   */
  readonly about: MemberKey;
  /** Whether a member is responding now; undefined if this node can't tell. */
  readonly answers: (key: MemberKey) => boolean | undefined;
  /** Milliseconds since a member was last reachable; only the leader knows. */
  readonly silentMs: (key: MemberKey) => number | undefined;
  /** Why each non-voter does not vote; only the leader knows. */
  readonly nonVoters: readonly string[];
  readonly policy: MembershipPolicy;
  readonly isStandby?: (key: MemberKey) => boolean;
  readonly deadVoterAfterMs: number;
  /** Other Raft clusters whose nodes appear in the same gossip. */
  readonly otherClusters: readonly ClusterId[];
}

export function explain(view: ExplanationView): Omit<Explanation, "upgrade"> {
  const { otherClusters, raft, nonVoters } = view;
  const others = otherClusters.map(
    (cluster) => `gossip shows another Raft cluster, ${cluster}, so waiting nodes join neither`,
  );
  return {
    leader: [
      ...leaderLines(view),
      ...silentVoterLines(view),
      ...(raft.role === "leader" ? memberDiskLines(view) : ownDiskLines(raft)),
      ...others,
    ],
    voters: raft.role === "leader" ? nonVoters : learnerLines(view),
    departure: departureLines(view),
  };
}

/**
 * Reports silent voters, but only if a leader responds. Otherwise, `leaderLines` lists them, to
 * explain why there is no leader.
 */
function silentVoterLines(view: ExplanationView): readonly string[] {
  const { answers, isLeaderSilent, leader, raft, silentMs } = view;
  if (leader === undefined || isLeaderSilent) return [];
  const { configuration } = raft;
  const silent = configuration.voters.filter((key) => answers(key) === false);
  return silent.flatMap((key) => {
    const member = memberOf(configuration, key);
    if (member === undefined) return [];
    const ms = silentMs(key);
    const since = ms === undefined ? "" : ` for ${Math.floor(ms / 1_000)} s`;
    return [`voter ${member.label} does not answer${since}: ${successionLine(view, member)}`];
  });
}

/**
 * Every node reports on its own disk, even if the rest of the explanation comes from the
 * leader. A member whose disk hangs can't report that to a new leader, because it can't respond
 * before the new term is on disk.
 */
export function ownDiskLines({ diskWaitMs }: Pick<RaftStatus, "diskWaitMs">): readonly string[] {
  return diskWaitMs < HANGING_DISK_MS ? [] : [hangingDisk("the disk of this node", diskWaitMs)];
}

/**
 * Reports hanging disks of members that still respond to the leader. The member that asked for the
 * explanation is left out, because it reports on its own disk.
 */
function memberDiskLines({ about, leader, raft }: ExplanationView): readonly string[] {
  const { configuration, peers } = raft;
  return peers
    .filter(({ key }) => key !== about || key === leader?.key)
    .filter(({ unconfirmedMs }) => unconfirmedMs >= HANGING_DISK_MS)
    .filter(({ lastContactMs }) => lastContactMs < HANGING_DISK_MS)
    .map(({ key, unconfirmedMs }) => {
      return hangingDisk(`the disk of node ${labelsOf(configuration, [key])}`, unconfirmedMs);
    });
}

function hangingDisk(whose: string, waitedMs: number): string {
  return `${whose} hangs: a write has been pending for ${Math.floor(waitedMs / 1_000)} s`;
}

/** A node that does not lead can't say more than this about learners. */
function learnerLines({ isStandby, raft: { configuration } }: ExplanationView): readonly string[] {
  const learners = configuration.learners.flatMap((key) => memberOf(configuration, key) ?? []);
  return learners.map(({ key, label }) =>
    isStandby?.(key)
      ? `node ${label} is a standby: a new cluster can be made of its data, but ${RECOVERY_ADVICE}`
      : `node ${label} is a learner: without a leader, no learner can become a voter`,
  );
}

function leaderLines(view: ExplanationView): readonly string[] {
  const { answers, isLeaderSilent, leader, raft } = view;
  const { configuration, term } = raft;
  if (leader !== undefined && !isLeaderSilent) return [`${nameOf(leader)} leads in term ${term}`];
  const { voters } = configuration;
  if (voters.length === 0) return ["this node has not yet received anything from its cluster"];
  const silent = voters.filter(
    (key) => answers(key) === false || (isLeaderSilent && key === leader?.key),
  );
  const who =
    leader === undefined
      ? `no leader is known in term ${term}`
      : `${nameOf(leader)} led in term ${term}, but does not answer`;
  const lines = [
    `${who}: a leader needs the votes of ${majority(voters)} of the ${voters.length} voters ` +
      labelsOf(configuration, voters),
  ];
  if (silent.length > 0) lines.push(`silent: ${labelsOf(configuration, silent)}`);
  const canBeElected = voters.length - silent.length >= majority(voters);
  lines.push(
    canBeElected
      ? "as far as this node knows, enough of them are alive, so an election should follow soon"
      : "this node reaches too few of them to have a leader; if it is only cut off, the others may still work",
  );
  return lines;
}

function departureLines(view: ExplanationView): readonly string[] {
  const { about, answers, leader, raft } = view;
  const { configuration } = raft;
  const { voters } = configuration;
  const member = memberOf(configuration, about);
  if (member === undefined)
    return ["this node is not a member, so the cluster would not be affected"];
  const name = `node ${member.label}`;
  if (!isVoter(configuration, about)) {
    const isLed = leader !== undefined && !view.isLeaderSilent;
    return [
      `${name} is a learner, so ${isLed ? "the others would continue to read and write" : "no election depends on it"}`,
    ];
  }
  const others = voters.filter((key) => key !== about);
  if (others.length === 0) {
    return [
      `${name} is the only voter, so there would be no leader and no writes until it returns`,
    ];
  }
  const needed = majority(voters);
  const reached = voters.filter((key) => answers(key) !== false);
  if ((leader === undefined || view.isLeaderSilent) && reached.length < needed)
    return [`this node reaches too few voters to tell what would happen without ${name}`];
  const answering = others.filter((key) => answers(key) !== false);
  const living = `${answering.length} of the ${voters.length} voters (${labelsOf(configuration, answering)})`;
  if (answering.length < needed) {
    return [
      `without ${name}, only ${living} would answer, but ${needed} are needed: writes would stop ` +
        "until another voter returns",
    ];
  }
  const late = answering.filter((key) => isLate(raft, key));
  if (answering.length - late.length < needed) {
    return [
      `without ${name}, only ${living} would answer, and ${labelsOf(configuration, late)} would first have ` +
        "to catch up: until then, nothing could be written",
    ];
  }
  const spare = answering.length - needed;
  const lines = [
    `without ${name}, ${living} would still answer, and ${needed} are enough to continue`,
  ];
  if (leader?.key === about) lines.push("the others would first elect a new leader");
  lines.push(
    spare === 0
      ? "after that, no other voter could fail without stopping writes"
      : `after that, ${spare} more voter(s) could fail without stopping writes`,
  );
  return [...lines, successionLine(view, member)];
}

/** N39: whether the member lacks entries older than `LATE_MS`, as far as the leader knows. */
function isLate({ peers }: RaftStatus, key: MemberKey): boolean {
  return (peers.find((peer) => peer.key === key)?.lagMs ?? 0) >= LATE_MS;
}

/** Explains which node would replace a voter that stays away, or why none would. */
function successionLine(view: ExplanationView, { label }: Member): string {
  const { deadVoterAfterMs, policy, raft } = view;
  const learners = raft.configuration.learners.filter(
    (key) =>
      !view.isStandby?.(key) &&
      !policy.paused.includes(memberOf(raft.configuration, key)?.label ?? 0),
  );
  if (!policy.automatic)
    return "no node would replace it automatically, because automatic membership is off";
  if (policy.paused.includes(label)) {
    return "no node would replace it automatically, because an operator manages it; caucus cluster policy --readmit changes that";
  }
  if (learners.length === 0) return "no node could replace it, because there is no spare learner";
  const answering = learners.filter((key) => view.answers(key) !== false);
  if (answering.length === 0) return "no node could replace it, because no spare learner answers";
  const spares = labelsOf(raft.configuration, answering);
  return `after ${deadVoterAfterMs} ms of silence, a learner would replace it: ${spares}`;
}

function majority(voters: readonly MemberKey[]): number {
  return Math.floor(voters.length / 2) + 1;
}

function nameOf(member: Member): string {
  return `node ${member.label} at ${member.rpcAddress}`;
}

function labelsOf(configuration: Configuration, keys: readonly MemberKey[]): string {
  const labels = keys.map((key) => memberOf(configuration, key)?.label ?? 0);
  return labels.length === 0 ? "none" : labels.sort((a, b) => a - b).join(", ");
}
