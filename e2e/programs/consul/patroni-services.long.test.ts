/** Each host has service files that find PostgreSQL's primary by a probe of Patroni and a script. */
import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { mkdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { RegistryCluster } from "@caucus/cli/testing";
import { launchConsul } from "../../testing/consul-process.ts";
import { REPOSITORY } from "../../testing/programs.ts";
import { call, START_MS_MAX, type Stage, withPrograms } from "../stage.ts";
import { startConsul } from "./consul-stage.ts";

/** Starts the agent of a host, and resolves with its HTTP address. */
type StartAgent = (name: string, files: string, dnsPort: number) => Promise<string>;

const SYSTEMS: Record<string, (stage: Stage) => Promise<StartAgent>> = {
  async Caucus(stage) {
    const cluster = await RegistryCluster.start({ size: 3 });
    stage.adopt(cluster);
    return async (name, files, dnsPort) => {
      const flags = ["--consul-config-dir", files, "--dns-addr", `127.0.0.1:${dnsPort}`];
      return (await cluster.addAgent(name, [...flags, "--local-script-checks"])).apiAddress;
    };
  },
  async Consul(stage) {
    const [seed] = await freePorts(1);
    await startConsul(stage, { ports: { serf_lan: seed } });
    return async (name, files, dns) => {
      const [http, lan] = await freePorts(2);
      const settings = {
        node_name: name,
        bind_addr: "127.0.0.1",
        data_dir: `${files}.data`,
        retry_join: [`127.0.0.1:${seed}`],
        enable_local_script_checks: true,
        ports: { http, dns, serf_lan: lan },
      };
      launchConsul(`${files}.json`, settings, ["-config-dir", files], (program, ...argv) =>
        stage.start(program, argv),
      );
      return `127.0.0.1:${http}`;
    };
  },
};

async function startHost(stage: Stage, startAgent: StartAgent, name: string) {
  const [port = 0, rest, dnsPort = 0] = await freePorts(3);
  await mkdir(join(stage.folder, `${name}.d`));
  // It stands for `systemctl status pgbouncer`, which exits with 3 for a unit that does not run.
  const pooler = await stage.write(`${name}.pooler`, "active\n");
  for (const [tag, route] of Object.entries({ master: "primary", replica: "replica" })) {
    const checks = [
      { http: `http://127.0.0.1:${rest}/${route}`, interval: "2s" },
      { args: ["sh", "-c", 'cat "$0" || exit 3', pooler], interval: "5s" },
    ];
    const service = { name: "pg", id: `pg-${tag}`, tags: [tag], port, checks };
    await stage.write(`${name}.d/${tag}.json`, JSON.stringify({ service }));
  }
  const host = await startAgent(name, join(stage.folder, `${name}.d`), dnsPort);
  await eventually(`${name} is registered`, async () =>
    assert.ok(await call(`GET ${host}/v1/catalog/node/${name}`)),
  );
  const patroni = stage.start(
    join(REPOSITORY, "examples/patroni/server.sh"),
    [name, `${port}`, `${rest}`],
    { STORE: `consul: ${JSON.stringify({ host })}`, WORK_DIR: stage.folder },
  );
  const resolver = new Resolver({ timeout: 2_000, tries: 1 });
  resolver.setServers([`127.0.0.1:${dnsPort}`]);
  const resolve = (tag: string) =>
    resolver.resolveSrv(`${tag}.pg.service.consul`).then(
      (found) => found.map((each) => each.port).join(),
      ({ code }) => code,
    );
  const finds = (tag: string, wanted: number | string) =>
    eventually(
      `${name} finds ${wanted} as ${tag}`,
      async () => assert.equal(await resolve(tag), `${wanted}`),
      START_MS_MAX,
    );
  return { port, pooler, patroni, finds };
}

for (const [system, start] of Object.entries(SYSTEMS)) {
  test(
    `V34: DNS follows Patroni's primary through a fail-over, by files with a script, on ${system}`,
    withPrograms(["patroni", "pg_ctlcluster", "openssl", "consul"], async (stage) => {
      const startAgent = await start(stage);
      const first = await startHost(stage, startAgent, "pg1");
      await first.finds("master", first.port);
      const second = await startHost(stage, startAgent, "pg2");
      await first.finds("replica", second.port);
      await second.finds("master", first.port);

      await rm(first.pooler);
      await second.finds("master", "ENOTFOUND");
      await stage.write("pg1.pooler", "active\n");
      await second.finds("master", first.port);

      const postmaster = await readFile(join(stage.folder, "pg1/data/postmaster.pid"), "utf8");
      first.patroni.child.kill("SIGKILL");
      process.kill(Number.parseInt(postmaster, 10), "SIGQUIT");
      for (const host of [first, second]) {
        await host.finds("master", second.port);
        await host.finds("replica", "ENOTFOUND");
      }
    }),
  );
}
