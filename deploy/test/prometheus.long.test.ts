import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { ask, type Endpoint, readConsistent, withCluster, write } from "@caucus/cli/testing";
import { needs, REPOSITORY, start, temporaryFolder } from "@caucus/e2e/testing";
import { createSecret } from "@caucus/security";
import { ROWS } from "../src/grafana/panels.ts";

async function assertPanelsHaveData(prometheus: Endpoint): Promise<void> {
  for (const { by, expression, title } of Object.values(ROWS).flat()) {
    const query = expression.replaceAll("$job", "caucus").replaceAll("$__rate_interval", "1m");
    const { body } = await ask(prometheus, `/api/v1/query?${new URLSearchParams({ query })}`);
    const [first] = (body as { data?: { result: { metric: object }[] } }).data?.result ?? [];
    assert.ok(first !== undefined, `${title}: ${JSON.stringify(body)}`);
    assert.ok(by === undefined || by in first.metric, `${title} has no label ${by}`);
  }
}

/** The summaries of the alerts that fire. */
async function firing(prometheus: Endpoint): Promise<Set<string>> {
  const { body } = await ask(prometheus, "/api/v1/alerts");
  const { alerts } = (
    body as { data: { alerts: { state: string; annotations: { summary: string } }[] } }
  ).data;
  return new Set(
    alerts.filter(({ state }) => state === "firing").map(({ annotations }) => annotations.summary),
  );
}

test(
  "S3-73: a real Prometheus fills every panel, and reports a killed leader",
  needs("prometheus"),
  async () => {
    await using folder = await temporaryFolder();
    const [apiAddress = "", etcd = "", ...targets] = (await freePorts(5)).map(
      (port) => `127.0.0.1:${port}`,
    );
    const config = {
      global: { scrape_interval: "2s", evaluation_interval: "2s" },
      rule_files: [join(REPOSITORY, "deploy/grafana/alerts.yaml")],
      scrape_configs: [{ job_name: "caucus", static_configs: [{ targets }] }],
    };
    await writeFile(join(folder.path, "config"), JSON.stringify(config));
    const formedBy = (addresses: readonly string[], position: number): string[] => [
      `--join=${addresses.toSpliced(position, 1)}`,
      `--health-addr=${targets[position]}`,
      `--backup-dir=${folder.path}/backups`,
      ...(position === 0 ? [`--etcd-addr=${etcd}`] : []),
    ];
    await withCluster({ ports: "shared", secret: createSecret(), formedBy }, async (cluster) => {
      await using _prometheus = start(
        "prometheus",
        `--config.file=${folder.path}/config`,
        `--storage.tsdb.path=${folder.path}/data`,
        `--web.listen-address=${apiAddress}`,
      );
      const node = cluster.node(1);
      await write(node, "key", "value");
      await readConsistent(node, "key");
      await ask({ apiAddress: etcd, tls: node.tls }, "/v3/kv/range", { json: { key: "a2V5" } });
      await ask({ apiAddress: node.apiAddress, tls: { rejectUnauthorized: false } }, "/api/kv/key");
      await eventually("data in all panels", () => assertPanelsHaveData({ apiAddress }));
      assert.deepEqual(await firing({ apiAddress }), new Set());

      const leader = await cluster.leader();
      await leader.kill();
      const expected = new Set([
        `${targets[leader.label - 1]} can't be scraped.`,
        `The leader of caucus does not hear from node ${leader.label}.`,
      ]);
      await eventually(
        "both alerts",
        async () => assert.deepEqual(await firing({ apiAddress }), expected),
        240_000,
      );
      await leader.start();
      await eventually("their end", async () => (await firing({ apiAddress })).size === 0, 120_000);
    });
  },
);
