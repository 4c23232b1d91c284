import { assert } from "@caucus/base";
import type { AgentStatus, NodeStatus } from "@caucus/node";
import type { FastifyInstance } from "fastify";
import { Registry } from "prom-client";
import type { AccessRefusals } from "../hooks/access-refusals.ts";
import { RequestLog } from "../hooks/request-log.ts";
import { type HttpServerConfig, hasRaft } from "../options.ts";
import { declareBackupSeries } from "./backup-series.ts";
import { declareDiskSeries } from "./disk-series.ts";
import { declareGossipSeries } from "./gossip-series.ts";
import { declareConnectionSeries, declareHttpSeries, type OpenNow } from "./http-series.ts";
import { processRegistry } from "./process-series.ts";
import { declareRaftCounts, declareRaftSeries } from "./raft-series.ts";
import {
  declareAccessSeries,
  declareAuditSeries,
  declareJwtSeries,
  declareTlsSeries,
} from "./security-series.ts";
import { gauge, gaugeBy } from "./series.ts";
import {
  declareComparisonSeries,
  declareKvSeries,
  declareStorageSeries,
  declareWatchSeries,
} from "./storage-series.ts";

/** The text exposition format of Prometheus, version 0.0.4. */
export const PROMETHEUS_TYPE: string = Registry.PROMETHEUS_CONTENT_TYPE;

/** All metrics of one server, including those of its node, of gossip and of the process. */
export class Exporter {
  readonly #registry: Registry = new Registry();
  readonly #config: HttpServerConfig;
  #status: NodeStatus | AgentStatus;

  /**
   * Create this before the routes of `app` are registered. A node without Raft has no Raft metrics.
   */
  constructor(
    config: HttpServerConfig,
    app: FastifyInstance,
    refusals: AccessRefusals,
    open: () => OpenNow,
  ) {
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
    }
    if (metrics !== undefined) {
      const committed = declareRaftCounts(registry, () => metrics.counts());
      declareWatchSeries(registry, metrics);
      declareDiskSeries(registry, metrics);
      declareComparisonSeries(registry, metrics);
      metrics.observe({ committed, synced: declareStorageSeries(registry, metrics) });
    }
    if (backups !== undefined) declareBackupSeries(registry, () => backups.status());
    if (gossip !== undefined) declareGossipSeries(registry, gossip);
    declareTlsSeries(registry, config);
    declareAccessSeries(registry, refusals);
    if (config.security !== undefined) {
      declareAuditSeries(registry, config.audit?.log);
      declareJwtSeries(registry, config.jwt);
    }
    declareHttpSeries(registry, app, open, new RequestLog(app, config));
    declareConnectionSeries(registry, () => ({
      ...open().connections,
      ...metrics?.counts().connections,
    }));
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
    const registry = this.#registry;
    const { service } = this.#config;
    const purpose = hasRaft(service) ? "raft" : "gossip";
    gauge(
      { registry, name: "caucus_time_seconds", help: "The wall clock of this node." },
      () => Date.now() / 1_000,
    );
    gaugeBy(
      { registry, name: "caucus_info", help: "Always 1; the label is the version of Caucus." },
      "version",
      () => [[this.#status.version, 1]],
    );
    gaugeBy(
      {
        registry,
        name: "caucus_ready",
        help: "1 if /readyz reports ready; the label says for what.",
      },
      "for",
      () => [[purpose, service.readiness().isReady ? 1 : 0]],
    );
  }
}
