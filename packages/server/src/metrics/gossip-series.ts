import type { ChitchatStats, GossipService } from "@caucus/node";
import type { Registry } from "prom-client";
import { Series } from "./series.ts";

const COUNTERS: readonly (readonly [string, string, Exclude<keyof ChitchatStats, "seal">])[] = [
  ["rounds_total", "Rounds of gossip started.", "rounds"],
  ["datagrams_sent_total", "Datagrams sent.", "datagramsSent"],
  [
    "datagrams_unsent_total",
    "Of these, datagrams that the operating system did not accept.",
    "datagramsUnsent",
  ],
  ["datagrams_received_total", "Datagrams received.", "datagramsReceived"],
  [
    "datagrams_dropped_total",
    "Of these, datagrams that were dropped unread because gossip had used up its share of time.",
    "datagramsDropped",
  ],
  ["datagrams_undecodable_total", "Of these, datagrams that could not be decoded.", "malformed"],
  ["datagrams_wrong_cluster_total", "Of these, datagrams of another cluster.", "wrongCluster"],
  [
    "answers_cut_total",
    "Replies that were shortened because the address had not yet proved that it receives messages.",
    "answersCut",
  ],
  ["sent_bytes_total", "Bytes in sent datagrams.", "bytesSent"],
  ["received_bytes_total", "Bytes in received datagrams.", "bytesReceived"],
  [
    "nodes_refused_total",
    "Times that the gossip state had no room for a new node.",
    "nodesRefused",
  ],
];

export function declareGossipSeries(registry: Registry, gossip: GossipService): void {
  const series = new Series(registry, "caucus_gossip");
  series.gauge("live_nodes", "Live nodes, including this one.", () => {
    return gossip.liveNodes().length;
  });
  series.gauge(
    "dead_nodes",
    "Known nodes that are silent, have left, or have not been heard from yet.",
    () => {
      return gossip.deadNodes().length;
    },
  );
  series.gauge(
    "table_usage_ratio",
    "Share of the table of nodes that live nodes and former members take, from 0 to 1.",
    () => gossip.tableUsage() ?? 0,
  );
  for (const [name, help, field] of COUNTERS)
    series.counter(name, help, () => gossip.stats()[field]);
  series.counterBy("refused_total", "Datagrams that sealed gossip refused.", "reason", () =>
    Object.entries(gossip.stats().seal?.refused ?? {}),
  );
  series.counter(
    "greetings_total",
    "Greetings sent, with which sealed gossip between two nodes begins.",
    () => gossip.stats().seal?.greetingsSent ?? 0,
  );
  series.gauge(
    "plain_peers",
    "Other live nodes to which this node sends plain gossip.",
    () => gossip.stats().seal?.plainPeers ?? gossip.liveNodes().length - 1,
  );
}
