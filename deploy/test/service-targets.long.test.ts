import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { ask, RegistryCluster } from "@caucus/cli/testing";
import { needs, start, temporaryFolder } from "./programs.ts";

test(
  "a real Prometheus discovers two instances by http_sd, and forgets one that leaves",
  needs("prometheus"),
  async () => {
    await using folder = await temporaryFolder();
    await using cluster = await RegistryCluster.start();
    const agent = await cluster.addAgent("one");
    // The nodes themselves stand for the instances, because they have metrics.
    for (const [id, { apiAddress }] of Object.entries({ a: agent, b: cluster.members.node(1) })) {
      const flags = [
        `--id=${id}`,
        `--port=${apiAddress.split(":")[1]}`,
        `--meta=app-version=${id}1`,
      ];
      await eventually("the registry", () =>
        cluster.caucus("service", "register", "web", ...flags),
      );
    }
    const job = {
      job_name: "web",
      http_sd_configs: [
        {
          url: `http://${agent.apiAddress}/api/registry/prometheus?service=web`,
          refresh_interval: "1s",
        },
      ],
      relabel_configs: [
        { source_labels: ["__meta_caucus_meta_app_version"], target_label: "version" },
      ],
    };
    await writeFile(
      join(folder.path, "config"),
      JSON.stringify({ global: { scrape_interval: "1s" }, scrape_configs: [job] }),
    );
    const apiAddress = `127.0.0.1:${(await freePorts(1))[0]}`;
    await using _prometheus = start(
      "prometheus",
      `--config.file=${folder.path}/config`,
      `--storage.tsdb.path=${folder.path}/data`,
      `--web.listen-address=${apiAddress}`,
    );
    const scrapes = (...wanted: readonly string[]) =>
      eventually(
        `the targets ${wanted}`,
        async () => {
          const { data } = (await ask({ apiAddress }, "/api/v1/targets")).body as {
            data: { activeTargets: { health: string; labels: { version: string } }[] };
          };
          assert.deepEqual(
            new Set(data.activeTargets.map(({ health, labels }) => `${labels.version} ${health}`)),
            new Set(wanted),
          );
        },
        60_000,
      );
    await scrapes("a1 up", "b1 up");
    await cluster.caucus("service", "deregister", "web", "--id=a");
    await scrapes("b1 up");
  },
);
