import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { call, withPrograms } from "./stage.ts";

interface Targets {
  readonly data: {
    readonly activeTargets: readonly {
      readonly scrapePool: string;
      readonly health: string;
      readonly discoveredLabels: Readonly<Record<string, string>>;
    }[];
  };
}

const LABELS: Readonly<Record<string, readonly string[]>> = {
  consul: ["service_metadata_app_version", "node", "tags", "health", "dc"],
  caucus: ["meta_app_version", "node", "tags", "status"],
};

test(
  "Prometheus scrapes what consul_sd and http_sd discover, and forgets what leaves",
  withPrograms(["prometheus"], async (stage) => {
    const { http } = await stage.startCaucus();
    for (const id of ["a", "b"]) {
      const { port } = await stage.startBackend("answer 42\n");
      await call(`PUT ${http}/v1/agent/service/register`, {
        Name: "web",
        ID: id,
        Port: port,
        Tags: ["blue"],
        Meta: { "app-version": `${id}1` },
      });
    }
    const byConsul = { server: http, services: ["web"], tags: ["blue"], refresh_interval: "1s" };
    const byHttp = {
      url: `http://${http}/api/registry/prometheus?service=web`,
      refresh_interval: "1s",
    };
    const config = {
      global: { scrape_interval: "1s" },
      scrape_configs: [
        { job_name: "consul", consul_sd_configs: [byConsul] },
        { job_name: "caucus", http_sd_configs: [byHttp] },
      ],
    };
    const address = `127.0.0.1:${(await freePorts(1))[0]}`;
    stage.start("prometheus", [
      `--config.file=${await stage.write("config", JSON.stringify(config))}`,
      `--storage.tsdb.path=${stage.folder}/data`,
      `--web.listen-address=${address}`,
    ]);
    const scrapes = (...versions: readonly string[]) =>
      eventually(`the targets ${versions.join(" and ")}`, async () => {
        const { data } = await call<Targets>(`GET ${address}/api/v1/targets`);
        const found = data.activeTargets.map(({ discoveredLabels, health, scrapePool: job }) => {
          const labels = LABELS[job]?.map((name) => discoveredLabels[`__meta_${job}_${name}`]);
          return `${job} ${health}: ${labels?.join(" ")}`;
        });
        const wanted = versions.flatMap((version) => [
          `consul up: ${version} edge ,blue, passing dc1`,
          `caucus up: ${version} edge ,blue, passing`,
        ]);
        assert.deepEqual(new Set(found), new Set(wanted));
      });
    await scrapes("a1", "b1");
    await call(`PUT ${http}/v1/agent/service/deregister/a`);
    await scrapes("b1");
  }),
);
