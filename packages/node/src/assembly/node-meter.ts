import { currentRevision, readConsulHead, readCounters, retentionInForce } from "@caucus/kv";
import { type EntryStages, type LogIndex, memberOf } from "@caucus/raft";
import type { MemberReport } from "../api/member-report.ts";
import type { NodeCounts, NodeMetrics, NodeObserver, PeerInflight } from "../api/node-metrics.ts";
import type { RaftMember } from "../replica/raft-member.ts";
import { tableUsageOf } from "../upkeep/table-monitor.ts";
import type { WatchHub } from "../watch/watch-hub.ts";
import type { ActiveMember } from "./active-member.ts";
import type { ConnectedNode } from "./connected-node.ts";

type ReportedMember = Pick<ActiveMember, "events" | "raft" | "state">;

/** Gathers the counters of Raft, rpc and storage. */
export class NodeMeter implements NodeMetrics {
  traffic: NodeMetrics["traffic"];
  readonly #node: ConnectedNode;
  #measuring: Promise<number> | undefined;
  readonly #watches: Pick<WatchHub, "counts">;
  readonly #totals = { commits: 0, commitMs: 0, syncs: 0, syncMs: 0 };
  #observer: NodeObserver | undefined;

  constructor(node: ConnectedNode, watches: Pick<WatchHub, "counts">) {
    this.#node = node;
    this.#watches = watches;
    node.storage.meter?.observe((durationMs) => {
      this.#totals.syncs++;
      this.#totals.syncMs += durationMs;
      this.#observer?.synced(durationMs);
    });
  }

  counts(): NodeCounts {
    const { lifecycle, rpc, storage } = this.#node;
    const { active } = lifecycle;
    const raft = active?.raft;
    const retention = active && retentionInForce(active.state);
    return {
      watches: this.#watches.counts(),
      leases: active === undefined ? 0 : readCounters(active.state).leases.count,
      consulSessions: active === undefined ? 0 : readConsulHead(active.state).sessions,
      raft: raft && { ...raft.driver.counts(), inflight: inflightOf(raft) },
      peers: active?.transport.traffic?.() ?? [],
      connections: rpc.connections.counts(),
      clockErrorMs: active?.clocks.errorMs ?? 0,
      isDataSuspect: active?.comparison.isSuspect === true,
      comparedRevision: active?.comparison.comparedRevision ?? 0,
      disk: storage.space?.reading,
      isRefusingPuts: active?.disk.leader.isRefusing === true,
      putsRefused: active?.disk.leader.refusedCount ?? 0,
      chosenHistoryBytes: retention?.isChosen ? retention.policy.bytesMax : undefined,
      connectionsSlowed: rpc.connectionsSlowed,
      storage: storage.meter?.counts(),
    };
  }

  tableRatios(): [table: string, ratio: number][] {
    const { active } = this.#node.lifecycle;
    return Object.entries(active ? tableUsageOf(active) : {}).map(([table, [used, max]]) => [
      table,
      used / max,
    ]);
  }

  async diskBytes(): Promise<number> {
    // One scrape asks for several gauges at once.
    this.#measuring ??= this.#node.storage.meter?.diskBytes().finally(() => {
      this.#measuring = undefined;
    });
    return (await this.#measuring) ?? 0;
  }

  stages(index: LogIndex | undefined, ageMsMax: number): EntryStages | undefined {
    return this.#node.lifecycle.active?.raft.driver.stages(index, ageMsMax);
  }

  observe(observer: NodeObserver): void {
    this.#observer = observer;
  }

  /** Called by the Raft driver. */
  committed(latencyMs: number): void {
    this.#totals.commits++;
    this.#totals.commitMs += latencyMs;
    this.#observer?.committed(latencyMs);
  }

  measuredRoundTrip(label: number, tookMs: number): void {
    this.#observer?.measuredRoundTrip?.(label, tookMs);
  }

  report({ events, raft, state }: ReportedMember, warnings: readonly string[]): MemberReport {
    const disk = this.#node.storage.space?.reading;
    return {
      appliedIndex: raft.driver.view().appliedIndex,
      revision: currentRevision(state),
      reads: raft.driver.counts().reads.ready,
      ...this.#totals,
      warnings,
      events: events.all,
      disk: disk && {
        state: disk.state,
        sizeBytes: disk.sizeBytes,
        freeBytes: Math.max(0, disk.free.bytes),
      },
    };
  }
}

function inflightOf(raft: RaftMember): PeerInflight[] {
  const { configuration, leader, peers } = raft.status();
  return peers.flatMap(({ inflight, key }) => {
    if (key === leader) return [];
    const label = memberOf(configuration, key)?.label;
    return label === undefined ? [] : [{ label, appends: inflight }];
  });
}
