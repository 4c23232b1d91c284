import assert from "node:assert/strict";
import { chown } from "node:fs/promises";
import { test } from "node:test";
import { eventually, freePorts, installed } from "@caucus/base/testing";
import { call, START_MS_MAX, type Stage, withPrograms } from "../stage.ts";
import { startAsConsul, startWithAcls } from "./consul-stage.ts";

const NOBODY = 65_534;

async function startNomad(stage: Stage, consul: string): Promise<string> {
  const [http, rpc, serf] = await freePorts(3);
  const config = await stage.write(
    "nomad.hcl",
    `bind_addr = "127.0.0.1"
    data_dir = "${stage.folder}/data"
    disable_update_check = true
    ports { http = ${http} rpc = ${rpc} serf = ${serf} }
    advertise { http = "127.0.0.1" rpc = "127.0.0.1" serf = "127.0.0.1" }
    server { enabled = true bootstrap_expect = 1 }
    client {
      enabled = true
      network_interface = "lo"
      cpu_total_compute = 2000
      options {
        "driver.allowlist" = "raw_exec"
        "fingerprint.denylist" = "env_aws,env_gce,env_azure,env_digitalocean,vault,cni,bridge"
      }
    }
    plugin "raw_exec" { config { enabled = true } }
    consul { ${consul} }`,
  );
  // Without -dev, a client that starts faster than its server waits up to 30 s before it tries again.
  const argv = ["agent", "-dev", "-log-level=info", "-config", config];
  if (process.getuid?.() === 0) {
    // As root, Nomad would make control groups and mounts on the machine.
    for (const path of [stage.folder, config]) await chown(path, NOBODY, NOBODY);
    const user = [`--reuid=${NOBODY}`, `--regid=${NOBODY}`, "--clear-groups"];
    stage.start("setpriv", [...user, `${installed("nomad")}`, ...argv]);
  } else stage.start("nomad", argv);
  const api = `127.0.0.1:${http}/v1`;
  await eventually(
    "Nomad's client is ready",
    async () => (await call<{ Status: string }[]>(`GET ${api}/nodes`))[0]?.Status === "ready",
    START_MS_MAX,
  );
  return api;
}

async function deployAndRemove(
  stage: Stage,
  nomad: string,
  http: string,
  token = "",
  whileRunning?: () => Promise<void>,
) {
  const headers: Record<string, string> = token === "" ? {} : { authorization: `Bearer ${token}` };
  await call(`PUT ${http}/v1/kv/web/colour`, ["blue"], headers);
  // The task only sleeps. This server stands at its port, and answers its check.
  const { port } = await stage.startBackend("web");
  const job = await call(`POST ${nomad}/jobs/parse`, {
    JobHCL: `job "web" {
      group "web" {
        update { min_healthy_time = "1s" }
        network {
          port "http" { static = ${port} }
        }
        service {
          name = "web"
          port = "http"
          check {
            type = "http"
            path = "/health"
            interval = "1s"
            timeout = "10s"
          }
        }
        task "web" {
          driver = "raw_exec"
          consul {}
          config {
            command = "/bin/sleep"
            args = ["600"]
          }
          template {
            data = "{{ key \\"web/colour\\" }}"
            destination = "local/colour"
          }
        }
      }
    }`,
  });
  await call(`POST ${nomad}/jobs`, { Job: job });
  // A deployment succeeds only when Nomad has read from Caucus that the check passes.
  await eventually(
    "the deployment succeeds",
    async () =>
      assert.equal(
        (await call<{ Status: string }>(`GET ${nomad}/job/web/deployment`)).Status,
        "successful",
      ),
    START_MS_MAX,
  );
  const instances = async () => {
    type Instance = { port: number; checks: { type: string; status: string }[] };
    const web = await call<{ instances: Instance[] }>(
      `GET ${http}/api/services/web`,
      undefined,
      headers,
    );
    return web.instances.map((each) => [
      each.port,
      ...each.checks.map(({ status, type }) => `${type} ${status}`),
    ]);
  };
  assert.deepEqual(await instances(), [[port, "http passing"]]);
  const [allocation] = await call<{ ID: string }[]>(`GET ${nomad}/job/web/allocations`);
  const rendered = `${nomad}/client/fs/cat/${allocation?.ID}?path=web/local/colour`;
  assert.deepEqual(await call(`GET ${rendered}`), ["blue"]);
  await whileRunning?.();
  await call(`DELETE ${nomad}/job/web`);
  await eventually("the instance is gone", async () => (await instances()).length === 0);
}

test(
  "Nomad deploys a job with a service, a check and a template, and removes them with it",
  withPrograms(["nomad"], async (stage) => {
    const { address } = await startAsConsul(stage, "plain");
    await deployAndRemove(stage, await startNomad(stage, `address = "${address}"`), address);
  }),
);

test(
  "after nomad setup consul, such a job does that with its workload identities",
  withPrograms(["nomad"], async (stage) => {
    const { address, as, root, tokenWith } = await startWithAcls(stage);
    // Nomad's own token may not read the key. It removes a service whose own token has ended.
    const { secret } = await tokenWith(
      "nomad",
      `agent_prefix "" { policy = "read" } node_prefix "" { policy = "write" }
      service_prefix "" { policy = "write" }`,
    );
    const identity = '{ aud = ["consul.io"] ttl = "1h" }';
    const nomad = await startNomad(
      stage,
      `address = "${address}" token = "${secret}" service_identity ${identity} task_identity ${identity}`,
    );
    const keys = `http://${nomad.replace("/v1", "")}/.well-known/jwks.json`;
    const setup = stage.start("nomad", ["setup", "consul", "-y", "-jwks-url", keys], {
      CONSUL_HTTP_ADDR: address,
      CONSUL_HTTP_TOKEN: root,
    });
    assert.equal((await setup.ended).code, 0, setup.printed());
    const logins = () => as(root).ok<object[]>("acl/tokens?authmethod=nomad-workloads");
    await deployAndRemove(stage, nomad, address, root, async () =>
      assert.match(
        JSON.stringify(await logins()),
        /^(?=.*"ServiceName":"web")(?=.*"nomad-default-tasks")/,
      ),
    );
  }),
);
