/** E13: the series that etcd's own alerts and dashboard use, as far as Caucus has what they mean. */
import type { NodeMetrics } from "@caucus/node";
import type { CallCounts } from "../calls/call-counts.ts";
import { shortId } from "../calls/member-view.ts";
import { CODES } from "../calls/status.ts";
import type { ServiceParts } from "../services/service-parts.ts";
import type { GrpcSessions } from "../transport/grpc-sessions.ts";

export function declareEtcdSeries(
  parts: ServiceParts,
  calls: CallCounts,
  grpc: GrpcSessions,
): void {
  declareServerSeries(parts, calls);
  declareStorageSeries(parts);
  declareNetworkSeries(parts, grpc);
}

function declareServerSeries({ member, server }: ServiceParts, calls: CallCounts): void {
  const series = server.metrics.series("etcd_server");
  const raft = (): ReturnType<NodeMetrics["counts"]>["raft"] =>
    server.config.metrics?.counts().raft;
  series.gauge("has_leader", "1 if this member knows a leader.", () =>
    Number(member.status().leader !== undefined),
  );
  series.gauge("is_leader", "1 on the leader.", () => Number(member.status().role === "leader"));
  series.counter(
    "leader_changes_seen_total",
    "Changes of the leader that this member has seen.",
    () => raft()?.leaderChanges ?? 0,
  );
  series.counter(
    "proposals_committed_total",
    "Committed entries.",
    () => member.status().commitIndex,
  );
  series.counter("proposals_applied_total", "Applied entries.", () => member.status().appliedIndex);
  series.gauge(
    "proposals_pending",
    "Proposals that wait for their commit.",
    () => raft()?.proposalsWaiting ?? 0,
  );
  series.counter("proposals_failed_total", "Writes that found no leader, or timed out.", () =>
    calls
      .all()
      .reduce(
        (sum, [{ isWrite }, { ended }]) => sum + (isWrite ? (ended[CODES.unavailable] ?? 0) : 0),
        0,
      ),
  );
}

function declareStorageSeries({ member, server }: ServiceParts): void {
  const series = server.metrics.series("etcd");
  const { metrics } = server.config;
  const sizeBytes = async (): Promise<number> =>
    Number(await metrics?.diskBytes().catch(() => Number.NaN));
  series.gauge("mvcc_db_total_size_in_bytes", "Size of the database files.", sizeBytes);
  series.gauge(
    "server_quota_backend_bytes",
    "Size of the database at which its disk is full.",
    async () => (await sizeBytes()) + Math.max(0, metrics?.counts().disk?.free.bytes ?? Number.NaN),
  );
  series.gauge(
    "debugging_mvcc_current_revision",
    "Latest revision.",
    () => member.status().revision,
  );
  series.gauge(
    "debugging_mvcc_compact_revision",
    "Oldest revision that can be read.",
    () => member.status().history.oldestRevision,
  );
  series.table("debugging_mvcc_keys_total", "gauge", "Keys that exist.", () =>
    server.metrics.series("caucus_kv").samples("keys"),
  );
  series.table(
    "disk_wal_fsync_duration_seconds",
    "histogram",
    "Duration of a write to the log, with its fsync.",
    () => server.metrics.series("caucus_storage").samples("fsync_duration_seconds"),
  );
}

function declareNetworkSeries({ member, server }: ServiceParts, grpc: GrpcSessions): void {
  const series = server.metrics.series("etcd_network");
  series.counter("client_grpc_received_bytes_total", "Bytes from clients of gRPC.", () =>
    grpc.traffic("bytesRead"),
  );
  series.counter("client_grpc_sent_bytes_total", "Bytes to clients of gRPC.", () =>
    grpc.traffic("bytesWritten"),
  );
  series.table(
    "peer_round_trip_time_seconds",
    "histogram",
    "Time of a call to a voter.",
    async () => {
      const ids = new Map(
        member
          .status()
          .peers.map(({ member: { key, label } }) => [`${label}`, shortId(key).toString(16)]),
      );
      const lines = await server.metrics.series("caucus_raft").samples("peer_round_trip_seconds");
      return lines.map(({ labels: { peer, ...labels }, ...line }) => ({
        ...line,
        labels: { ...labels, To: ids.get(`${peer}`) ?? "" },
      }));
    },
  );
  for (const [name, help, label, field] of [
    ["peer_sent_failures_total", "Messages that could not be sent to a member.", "To", "dropped"],
    ["peer_sent_bytes_total", "Bytes of messages to a member.", "To", "sentBytes"],
    ["peer_received_bytes_total", "Bytes of messages from a member.", "From", "receivedBytes"],
  ] as const) {
    series.counterBy(name, help, label, () =>
      (server.config.metrics?.counts().peers ?? []).map((peer) => [
        shortId(peer.key).toString(16),
        peer[field],
      ]),
    );
  }
}
