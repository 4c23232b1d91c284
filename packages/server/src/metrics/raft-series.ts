/**
 * Raft metrics: the state of this node, the replication to its peers, and the outcomes of
 * proposals.
 */
import type { NodeCounts, NodeObserver, NodeStatus, PeerStatus } from "@caucus/node";
import type { Registry } from "prom-client";
import { type Labelled, Series } from "./series.ts";

const ROLES: readonly NodeStatus["role"][] = [
  "leader",
  "follower",
  "pre-candidate",
  "candidate",
  "learner",
];

/** `status` is called many times per scrape. */
export function declareRaftSeries(registry: Registry, status: () => NodeStatus): void {
  const series = new Series(registry, "caucus_raft");
  series.gauge("term", "Current term.", () => status().term);
  series.gaugeBy("role", "1 for the current role of this node, 0 for the others.", "role", () =>
    ROLES.map((role) => [role, status().role === role ? 1 : 0]),
  );
  series.gauge("is_leader", "1 if this node is the leader.", () =>
    status().role === "leader" ? 1 : 0,
  );
  series.gauge("has_leader", "1 if this node knows a leader.", () =>
    status().leader === undefined ? 0 : 1,
  );
  series.gaugeBy("members", "Members of the cluster, by role.", "role", () => {
    const voters = status().peers.filter(({ role }) => role === "voter").length;
    return [
      ["voter", voters],
      ["learner", status().peers.length - voters],
    ];
  });
  series.gauge(
    "commit_index",
    "Index of the last entry known to be committed.",
    () => status().commitIndex,
  );
  series.gauge(
    "applied_index",
    "Index of the last entry that this node has applied.",
    () => status().appliedIndex,
  );
  series.gauge(
    "last_log_index",
    "Index of the last entry in the log.",
    () => status().lastLogIndex,
  );
  series.gauge(
    "compacted_index",
    "Index of the last entry that was compacted.",
    () => status().compactedIndex,
  );
  series.gauge("log_entries", "Entries in the log.", () => {
    const { compactedIndex, lastLogIndex } = status();
    return lastLogIndex - compactedIndex;
  });
  series.gauge(
    "disk_wait_seconds",
    "How long the oldest pending write of this node's disk has taken so far.",
    () => status().diskWaitMs / 1_000,
  );
  series.gauge(
    "read_stall_seconds",
    "How long this node has led without being able to confirm reads; 0 below an election timeout.",
    () => (status().readStallMs ?? 0) / 1_000,
  );
  declarePeerSeries(series, status);
}

function declarePeerSeries(series: Series, status: () => NodeStatus): void {
  const byPeer = (number: (peer: PeerStatus) => number | undefined): Labelled =>
    status().peers.flatMap((peer) => {
      const value = peer.isSelf ? undefined : number(peer);
      return value === undefined ? [] : [[String(peer.member.label), value]];
    });
  series.gaugeBy(
    "peer_match_index",
    "Index of the last entry known to be on a peer; only on the leader.",
    "peer",
    () => byPeer(({ matchIndex }) => matchIndex),
  );
  series.gaugeBy(
    "peer_lag_entries",
    "Entries of the leader's log that a peer has not confirmed.",
    "peer",
    () =>
      byPeer(({ matchIndex }) =>
        matchIndex === undefined ? undefined : status().lastLogIndex - matchIndex,
      ),
  );
  series.gaugeBy(
    "peer_silence_seconds",
    "Time since the leader last heard of a peer.",
    "peer",
    () =>
      byPeer(({ lastContactMs }) =>
        lastContactMs === undefined ? undefined : lastContactMs / 1_000,
      ),
  );
  series.gaugeBy(
    "standby_lag_seconds",
    "Age of the oldest entry that a standby lacks, or its silence; only on the leader.",
    "peer",
    () =>
      byPeer(({ isStandby, lagMs, lastContactMs = 0 }) =>
        isStandby && lagMs !== undefined ? Math.max(lagMs, lastContactMs) / 1_000 : undefined,
      ),
  );
  series.gaugeBy(
    "peer_unconfirmed_seconds",
    "How long a peer has confirmed none of the entries sent to it.",
    "peer",
    () =>
      byPeer(({ unconfirmedMs }) =>
        unconfirmedMs === undefined ? undefined : unconfirmedMs / 1_000,
      ),
  );
}

export function declareRoundTrips(
  registry: Registry,
  peers: () => readonly PeerStatus[],
): (label: number, tookMs: number) => void {
  const observe = new Series(registry, "caucus_raft").durationsBy(
    "peer_round_trip_seconds",
    "Time of a call to a voter.",
    "peer",
    () => peers().map(({ member }) => String(member.label)),
  );
  return (label, tookMs) => observe(String(label), tookMs);
}

type RaftCounts = NonNullable<NodeCounts["raft"]>;

/** The counts of a node that has no cluster yet. */
const NO_PROPOSALS: RaftCounts["proposals"] = {
  applied: 0,
  superseded: 0,
  unknown: 0,
  "not-leader": 0,
  overloaded: 0,
  transferring: 0,
  stopped: 0,
};
const NO_READS: RaftCounts["reads"] = {
  ready: 0,
  "no-leader": 0,
  timeout: 0,
  overloaded: 0,
  stopped: 0,
};

/** Declares the node's own counters. Returns the observer that feeds the histogram of commits. */
export function declareRaftCounts(
  registry: Registry,
  counts: () => NodeCounts,
): NodeObserver["committed"] {
  const series = new Series(registry, "caucus_raft");
  const raft = (): NodeCounts["raft"] => counts().raft;
  series.counterBy("proposals_total", "Proposals made on this node, by outcome.", "outcome", () =>
    Object.entries(raft()?.proposals ?? NO_PROPOSALS),
  );
  series.counterBy("reads_total", "Linearizable reads on this node, by outcome.", "outcome", () =>
    Object.entries(raft()?.reads ?? NO_READS),
  );
  const numbers = [
    [
      "leader_changes_total",
      "Times that the leader known to this node has changed.",
      "leaderChanges",
    ],
    ["campaigns_total", "Times that this node started an election.", "campaigns"],
    ["messages_sent_total", "Messages sent.", "messagesSent"],
    ["messages_received_total", "Messages received.", "messagesReceived"],
    [
      "messages_dropped_total",
      "Received messages that were dropped because the inbox was full.",
      "messagesDropped",
    ],
    [
      "messages_refused_total",
      "Messages from peers that were refused as damaged or invalid.",
      "messagesRefused",
    ],
    ["snapshots_sent_total", "Snapshots delivered to followers.", "snapshotsSent"],
    ["snapshots_installed_total", "Received snapshots that were installed.", "snapshotsInstalled"],
  ] as const;
  for (const [name, help, field] of numbers) series.counter(name, help, () => raft()?.[field] ?? 0);
  series.counter(
    "connections_slowed_total",
    "gRPC connections that were slowed down because they sent too many calls.",
    () => counts().connectionsSlowed,
  );
  series.gauge(
    "clock_error_seconds",
    "Difference between this node's wall clock and those of most voters; 0 below 5 seconds.",
    () => counts().clockErrorMs / 1_000,
  );
  series.gauge("proposals_waiting", "Proposals that are still pending.", () => {
    return raft()?.proposalsWaiting ?? 0;
  });
  series.gauge("reads_waiting", "Linearizable reads that are still pending.", () => {
    return raft()?.readsWaiting ?? 0;
  });
  series.gaugeBy(
    "peer_inflight_appends",
    "Append messages that a peer has not answered yet.",
    "peer",
    () => (raft()?.inflight ?? []).map(({ appends, label }) => [String(label), appends]),
  );
  return series.durations(
    "commit_duration_seconds",
    "Time from handing a batch to the leader's disk until all of it is committed.",
  );
}
