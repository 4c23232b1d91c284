/**
 * Raft metrics: the state of this node, the replication to its peers, and the outcomes of
 * proposals.
 */
import type { NodeCounts, NodeObserver, NodeStatus, PeerStatus } from "@caucus/node";
import { Histogram, type Registry } from "prom-client";
import {
  counter,
  counterBy,
  DURATION_BUCKETS_SECONDS,
  gauge,
  gaugeBy,
  type Labelled,
  named,
  type SeriesAbout,
} from "./series.ts";

const ROLES: readonly NodeStatus["role"][] = [
  "leader",
  "follower",
  "pre-candidate",
  "candidate",
  "learner",
];

/** `status` is called many times per scrape. */
export function declareRaftSeries(registry: Registry, status: () => NodeStatus): void {
  const about = named(registry, "caucus_raft");
  gauge(about("term", "Current term."), () => status().term);
  gaugeBy(about("role", "1 for the current role of this node, 0 for the others."), "role", () =>
    ROLES.map((role) => [role, status().role === role ? 1 : 0]),
  );
  gauge(about("is_leader", "1 if this node is the leader."), () =>
    status().role === "leader" ? 1 : 0,
  );
  gauge(about("has_leader", "1 if this node knows a leader."), () =>
    status().leader === undefined ? 0 : 1,
  );
  gaugeBy(about("members", "Members of the cluster, by role."), "role", () => {
    const voters = status().peers.filter(({ role }) => role === "voter").length;
    return [
      ["voter", voters],
      ["learner", status().peers.length - voters],
    ];
  });
  gauge(
    about("commit_index", "Index of the last entry known to be committed."),
    () => status().commitIndex,
  );
  gauge(
    about("applied_index", "Index of the last entry that this node has applied."),
    () => status().appliedIndex,
  );
  gauge(
    about("last_log_index", "Index of the last entry in the log."),
    () => status().lastLogIndex,
  );
  gauge(
    about("compacted_index", "Index of the last entry that was compacted."),
    () => status().compactedIndex,
  );
  gauge(about("log_entries", "Entries in the log."), () => {
    const { compactedIndex, lastLogIndex } = status();
    return lastLogIndex - compactedIndex;
  });
  gauge(
    about(
      "disk_wait_seconds",
      "How long the oldest pending write of this node's disk has taken so far.",
    ),
    () => status().diskWaitMs / 1_000,
  );
  declarePeerSeries(about, status);
}

function declarePeerSeries(
  about: (name: string, help: string) => SeriesAbout,
  status: () => NodeStatus,
): void {
  const byPeer = (number: (peer: PeerStatus) => number | undefined): Labelled =>
    status().peers.flatMap((peer) => {
      const value = peer.isSelf ? undefined : number(peer);
      return value === undefined ? [] : [[String(peer.member.label), value]];
    });
  gaugeBy(
    about("peer_match_index", "Index of the last entry known to be on a peer; only on the leader."),
    "peer",
    () => byPeer(({ matchIndex }) => matchIndex),
  );
  gaugeBy(
    about("peer_lag_entries", "Entries of the leader's log that a peer has not confirmed."),
    "peer",
    () =>
      byPeer(({ matchIndex }) =>
        matchIndex === undefined ? undefined : status().lastLogIndex - matchIndex,
      ),
  );
  gaugeBy(
    about("peer_silence_seconds", "Time since the leader last heard of a peer."),
    "peer",
    () =>
      byPeer(({ lastContactMs }) =>
        lastContactMs === undefined ? undefined : lastContactMs / 1_000,
      ),
  );
  gaugeBy(
    about(
      "peer_unconfirmed_seconds",
      "How long a peer has confirmed none of the entries sent to it.",
    ),
    "peer",
    () =>
      byPeer(({ unconfirmedMs }) =>
        unconfirmedMs === undefined ? undefined : unconfirmedMs / 1_000,
      ),
  );
}

type RaftCounts = NonNullable<NodeCounts["raft"]>;

/** The counts of a node that has no cluster yet. */
const NO_PROPOSALS: RaftCounts["proposals"] = {
  ...{ applied: 0, superseded: 0, unknown: 0, "not-leader": 0 },
  ...{ overloaded: 0, transferring: 0, stopped: 0 },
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
  const about = named(registry, "caucus_raft");
  const raft = (): NodeCounts["raft"] => counts().raft;
  counterBy(about("proposals_total", "Proposals made on this node, by outcome."), "outcome", () =>
    Object.entries(raft()?.proposals ?? NO_PROPOSALS),
  );
  counterBy(about("reads_total", "Linearizable reads on this node, by outcome."), "outcome", () =>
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
  for (const [name, help, field] of numbers) counter(about(name, help), () => raft()?.[field] ?? 0);
  counter(
    about(
      "connections_slowed_total",
      "gRPC connections that were slowed down because they sent too many calls.",
    ),
    () => counts().connectionsSlowed,
  );
  gauge(
    about(
      "clock_error_seconds",
      "Difference between this node's wall clock and those of most voters; 0 below 5 seconds.",
    ),
    () => counts().clockErrorMs / 1_000,
  );
  gauge(about("proposals_waiting", "Proposals that are still pending."), () => {
    return raft()?.proposalsWaiting ?? 0;
  });
  gauge(about("reads_waiting", "Linearizable reads that are still pending."), () => {
    return raft()?.readsWaiting ?? 0;
  });
  gaugeBy(
    about("peer_inflight_appends", "Append messages that a peer has not answered yet."),
    "peer",
    () => (raft()?.inflight ?? []).map(({ appends, label }) => [String(label), appends]),
  );
  const commits = new Histogram({
    name: "caucus_raft_commit_duration_seconds",
    help: "Time from handing a batch to the leader's disk until all of it is committed.",
    buckets: DURATION_BUCKETS_SECONDS,
    registers: [registry],
  });
  return (latencyMs) => commits.observe(latencyMs / 1_000);
}
