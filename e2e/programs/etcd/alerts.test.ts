/** Rules with the meaning of etcd's own, and with windows of seconds in place of minutes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { compareTexts } from "@caucus/base";
import { eventually, freePorts } from "@caucus/base/testing";
import { call, type Stage, stop, withPrograms } from "../stage.ts";
import { startEtcdPort } from "./etcd-port.ts";

const BAD =
  "Unknown|FailedPrecondition|ResourceExhausted|Internal|Unavailable|DataLoss|DeadlineExceeded";
const callsOf = (filter: string) =>
  `sum by (instance, grpc_method) (rate(grpc_server_handled_total{${filter}}[8s]))`;
const RULES = {
  NoLeader: "etcd_server_has_leader == 0",
  // etcd's rule also asks `up`, which needs nothing of Caucus.
  MemberDown: "sum by (To) (rate(etcd_network_peer_sent_failures_total[4s])) > 0.01",
  FailedRequests: `${callsOf(`grpc_code=~"${BAD}"`)} / ${callsOf("")} > 0.05`,
  FailedProposals: "rate(etcd_server_proposals_failed_total[8s]) > 0",
  SlowSyncs:
    "histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket[8s])) > 0.5",
  LowSpace: "etcd_mvcc_db_total_size_in_bytes / etcd_server_quota_backend_bytes > 0.95",
};

async function startPrometheus(stage: Stage, targets: readonly string[]): Promise<string> {
  const rules = Object.entries(RULES).map(([alert, expr]) => ({ alert, expr }));
  const config = {
    global: { scrape_interval: "1s", evaluation_interval: "1s" },
    rule_files: [await stage.write("rules", JSON.stringify({ groups: [{ name: "etcd", rules }] }))],
    scrape_configs: [{ job_name: "etcd", static_configs: [{ targets }] }],
  };
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  stage.start("prometheus", [
    `--config.file=${await stage.write("config", JSON.stringify(config))}`,
    `--storage.tsdb.path=${stage.folder}/data`,
    `--web.listen-address=${address}`,
  ]);
  return `${address}/api/v1`;
}

test(
  "alerts for etcd are silent on a healthy cluster, and fire when they are provoked",
  withPrograms(["prometheus", "strace"], async (stage) => {
    const { addresses, cluster } = await startEtcdPort(3, false);
    stage.defer(() => cluster.stop());
    const api = await startPrometheus(stage, addresses);
    const { label } = await cluster.leader();
    const [one, other] = cluster.nodes.filter((node) => node.label !== label);
    assert.ok(one !== undefined && other !== undefined);
    const put = () =>
      call(`POST ${addresses[label - 1]}/v3/kv/put`, { key: "YQ==" }).catch(() => {});
    const until = (what: string, wanted: readonly string[], isExact: boolean) =>
      eventually(what, async () => {
        await put();
        const { data } = await call<{ data: { alerts: { labels: { alertname: string } }[] } }>(
          `GET ${api}/alerts`,
        );
        const firing = [...new Set(data.alerts.map(({ labels }) => labels.alertname))];
        assert.deepEqual(
          firing.filter((name) => isExact || wanted.includes(name)).sort(compareTexts),
          wanted,
        );
      });

    // Silence means something only once every rule has data.
    for (const expr of Object.values(RULES)) {
      const query = encodeURIComponent(expr.replace(/(>|==) [\d.]+$/, ">= 0"));
      await eventually(`data for ${expr}`, async () => {
        await put();
        const { data } = await call<{ data: { result: unknown[] } }>(
          `GET ${api}/query?query=${query}`,
        );
        return data.result.length > 0;
      });
    }
    await until("no alert", [], true);

    const delay = "--inject=fsync,fdatasync:delay_enter=700ms";
    const strace = stage.start("strace", ["-fp", `${one.pid}`, "--trace=fsync,fdatasync", delay]);
    await until("slow syncs", ["SlowSyncs"], false);
    await stop(strace);
    await until("no alert again", [], true);
    await one.kill("SIGKILL");
    await until("a member is down", ["MemberDown"], true);
    await other.kill("SIGKILL");
    await until("no quorum", ["FailedProposals", "FailedRequests", "NoLeader"], false);
  }),
);
