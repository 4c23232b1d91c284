import { assert, guarded, MEMORY, type RoomCounts } from "@caucus/base";
import type { AgentStatus, NodeStatus } from "@caucus/node";
import { Registry } from "prom-client";
import type { AccessRefusals } from "../auth/access-refusals.ts";
import type { Budgets } from "../memory/budgets.ts";
import { hasRaft, type ServerConfig } from "../options.ts";
import { declareAdmissionSeries } from "./admission-series.ts";
import { AnswerSeries } from "./answer-series.ts";
import { declareBackupSeries } from "./backup-series.ts";
import { declareDiskSeries } from "./disk-series.ts";
import { declareGossipSeries } from "./gossip-series.ts";
import { keyCounter } from "./key-count.ts";
import { processRegistry } from "./process-series.ts";
import { declareRaftCounts, declareRaftSeries, declareRoundTrips } from "./raft-series.ts";
import { declareRegistrySeries } from "./registry-series.ts";
import {
  declareAccessSeries,
  declareAuditSeries,
  declareJwtSeries,
  declareTlsSeries,
} from "./security-series.ts";
import { type Labelled, Series } from "./series.ts";
import {
  declareKvCounts,
  declareKvSeries,
  declareStorageSeries,
  declareWatchSeries,
} from "./storage-series.ts";

/** The text exposition format of Prometheus, version 0.0.4. */
export const PROMETHEUS_TYPE: string = Registry.PROMETHEUS_CONTENT_TYPE;

/** The incoming connections of each kind. */
export type ConnectionCounts = Readonly<Record<string, RoomCounts>>;

/** All metrics of one server, including those of its node, of gossip and of the process. */
export class Exporter {
  readonly #registry: Registry = new Registry();
  readonly #config: ServerConfig;
  readonly #connections: (() => ConnectionCounts)[] = [];
  #status: NodeStatus | AgentStatus;

  /** A node without Raft has no Raft metrics. */
  constructor(config: ServerConfig, refusals: AccessRefusals, budgets: Budgets) {
    const { backups, gossip, metrics, service } = config;
    const registry = this.#registry;
    this.#config = config;
    this.#status = service.status();
    this.#declareInfo();
    if (hasRaft(service)) {
      const status = (): NodeStatus => {
        assert(this.#status.state !== "gossip-only", "a node keeps its label");
        return this.#status;
      };
      declareRaftSeries(registry, status);
      declareKvSeries(registry, status);
      this.series("caucus_kv").table("keys", "gauge", "Keys that exist.", keyCounter(service));
      this.series("caucus").gauge(
        "throttled_callers",
        "Callers that an operator has throttled.",
        () => service.throttles().length,
      );
    }
    if (metrics !== undefined) {
      const committed = declareRaftCounts(registry, () => metrics.counts());
      declareWatchSeries(registry, metrics);
      declareDiskSeries(registry, metrics);
      declareKvCounts(registry, metrics);
      metrics.observe({
        committed,
        measuredRoundTrip: declareRoundTrips(registry, () =>
          "peers" in this.#status ? this.#status.peers : [],
        ),
        synced: declareStorageSeries(registry, metrics),
      });
    }
    if (backups !== undefined) declareBackupSeries(registry, () => backups.status());
    if (gossip !== undefined) declareGossipSeries(registry, gossip);
    if (config.registry !== undefined) declareRegistrySeries(registry, config.registry);
    declareTlsSeries(registry, config);
    declareAccessSeries(registry, refusals);
    if (config.security !== undefined) {
      declareAuditSeries(registry, config.audit?.log);
      declareJwtSeries(registry, config.jwt);
    }
    declareAdmissionSeries(registry, budgets, config.slices);
    this.#declareConnections();
  }

  /** For the metrics of a protocol. */
  series(prefix: string): Series {
    return new Series(this.#registry, prefix);
  }

  /** Declares `PREFIX_requests_total` and `PREFIX_request_duration_seconds`. */
  answers(prefix: string): AnswerSeries {
    return new AnswerSeries(this.#registry, prefix);
  }

  countConnections(read: () => ConnectionCounts): void {
    this.#connections.push(read);
  }

  /** Of the protocols and of the node. */
  connections(): ConnectionCounts {
    const ofNode = this.#config.metrics?.counts().connections;
    return Object.assign({}, ...this.#connections.map((read) => read()), ofNode);
  }

  async text(): Promise<string> {
    this.#status = this.#config.service.status();
    const [own, ofProcess] = await Promise.all([
      this.#registry.metrics(),
      processRegistry().metrics(),
    ]);
    return own + ofProcess;
  }

  #declareInfo(): void {
    const series = this.series("caucus");
    const { service } = this.#config;
    const purpose = hasRaft(service) ? "raft" : "gossip";
    series.gauge("time_seconds", "The wall clock of this node.", () => Date.now() / 1_000);
    series.gauge(
      "memory_limit_bytes",
      "The memory within which the node stays; 0 without a limit.",
      () => MEMORY.sum,
    );
    series.gauge(
      "memory_share",
      "The part of its caches and budgets that the node uses now: 1, or less near its memory limit.",
      () => guarded(1),
    );
    series.gaugeBy("info", "Always 1; the label is the version of Caucus.", "version", () => [
      [this.#status.version, 1],
    ]);
    series.gaugeBy("ready", "1 if /readyz reports ready; the label says for what.", "for", () => [
      [purpose, service.readiness().isReady ? 1 : 0],
    ]);
  }

  #declareConnections(): void {
    const series = this.series("caucus_connections");
    const byKind = (field: keyof RoomCounts) => (): Labelled =>
      Object.entries(this.connections()).map(([kind, counts]) => [kind, counts[field]]);
    series.gaugeBy("open", "Open connections, by kind.", "kind", byKind("open"));
    series.gaugeBy("max", "Maximum number of open connections, by kind.", "kind", byKind("max"));
    const evicted = "Idle connections that were closed to make room for others.";
    series.counterBy("evicted_total", evicted, "kind", byKind("evicted"));
    const refused = "Connections that were refused because all others were in use.";
    series.counterBy("refused_total", refused, "kind", byKind("refused"));
  }
}
