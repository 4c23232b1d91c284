/** The image, run with the settings of compose.yaml and of the Kubernetes manifests. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { after, test } from "node:test";
import { bundlesIn, bundleTrace, eventually } from "@caucus/base/testing";
import { needsRoot, outputOf, REPOSITORY, run, temporaryFolder, textOf } from "@caucus/e2e/testing";
import { createSecret } from "@caucus/security";
import type { Container as ContainerSpec, EnvVar } from "kubernetes-types/core/v1.js";
import { parse, parseAllDocuments } from "yaml";
import { buildImage, type Image } from "./image.ts";
import { type Container, Sandbox } from "./sandbox.ts";

const ENGINE = ["buildah", "bwrap", "curl", "ip", "setpriv"];

const imageFolder = await temporaryFolder();
after(() => imageFolder[Symbol.asyncDispose]());
let built: Promise<Image> | undefined;

async function withSandbox(body: (sandbox: Sandbox, image: Image) => Promise<void>): Promise<void> {
  built ??= buildImage(imageFolder.path);
  await using folder = await temporaryFolder();
  await using sandbox = new Sandbox(await built, folder.path);
  await sandbox.open(createSecret().reveal());
  await body(sandbox, await built).catch((cause) => {
    throw new Error(`${cause}\n${sandbox.logs()}`, { cause });
  });
}

async function caucus(container: Container | undefined, command: string): Promise<string> {
  assert.ok(container !== undefined);
  return (
    await outputOf(container.exec("caucus", ...command.split(" "), "--timeout-ms=60000"))
  ).trim();
}

/** Reads the one key of the cluster through the etcd API, with TLS and a token. */
async function assertServesEtcd(container: Container | undefined, host: string): Promise<void> {
  const script = `export CAUCUS_TIMEOUT_MS=60000
    caucus secret ca > /data/.ca && caucus auth token create etcd --roles admin > /data/.token &&
    caucus import --from-etcd ${host}:2379 --dry-run --etcd-ca-file /data/.ca --etcd-user any --etcd-password-file /data/.token`;
  assert.ok(container !== undefined);
  assert.match(await outputOf(container.exec("sh", "-c", script)), /^keys +1$/m);
}

/** A revert writes its plan and the unpacked backup outside of /data. */
async function assertReverts(container: Container | undefined): Promise<void> {
  await caucus(container, "backup /data/.undo");
  await caucus(container, "kv put hello spoiled");
  await caucus(container, "kv revert hello --backup /data/.undo --yes");
}

async function allVote(containers: readonly Container[]): Promise<void> {
  for (const one of containers) {
    await eventually(
      `${one.address} is ready`,
      async () => {
        assert.match(await one.get("/readyz"), /"ready":true/);
        return (await one.get("/metrics/prometheus")).includes(
          `members{role="voter"} ${containers.length}`,
        );
      },
      180_000,
    );
  }
}

async function stop(containers: readonly Container[]): Promise<void> {
  for (const end of await Promise.all(containers.map((one) => one.stop())))
    assert.equal(end.code, 0);
}

test(
  "S1-54: the nodes of compose.yaml run without root or a writable root, and stop cleanly",
  needsRoot(...ENGINE),
  () =>
    withSandbox(async (sandbox, { config }) => {
      const { services } = parse(textOf("compose.yaml"), { merge: true });
      const names = Object.keys(services);
      const up = async (first: number): Promise<Container[]> => {
        sandbox.setNames(names.map((name, at) => `10.0.0.${first + at} ${name}`));
        const nodes = await Promise.all(
          names.map((name, at) =>
            sandbox.run({
              address: `10.0.0.${first + at}`,
              volume: services[name].volumes[0].replace(":/data", ""),
              secretPath: services[name].volumes[1].target,
              hasTmp: services[name].volumes.at(-1).endsWith(":/tmp"),
              variables: Object.entries(services[name].environment).map((pair) => pair.join("=")),
              command: services[name].command.split(" "),
            }),
          ),
        );
        await allVote(nodes);
        return nodes;
      };
      const nodes = await up(1);
      const first = nodes[0] as Container;
      const health = async (): Promise<number | null> =>
        (await first.exec(...config.Healthcheck.Test.slice(1)).ended).code;
      assert.equal(await outputOf(first.exec("node", "-p", "process.getuid()")), "65532\n");
      await assert.rejects(outputOf(first.exec("sh", "-c", ": > /app/file")), /Read-only/);
      const readiness = async (): Promise<number | null> =>
        (await first.exec(...services["caucus-1"].healthcheck.test.slice(1)).ended).code;
      assert.deepEqual([await health(), await readiness()], [0, 0]);
      assert.doesNotMatch(sandbox.logs(), /chmod/);
      const program = "/app/lib/node_modules/@caucus/cli/bin/caucus.js";
      const trace = bundleTrace(program, "/data/.traced", 11_000);
      const traced = await outputOf(first.exec("env", "-i", "/app/node/bin/node", ...trace));
      assert.deepEqual(bundlesIn(traced), ["node", "writer"]);
      await caucus(first, "kv put hello world");
      await caucus(first, "backup -");
      await assertReverts(first);
      await assertServesEtcd(first, "caucus-2");
      const secret = await outputOf(
        first.exec("node", "-p", "fs.readFileSync('/run/secrets/caucus/secret', 'utf8')"),
      );
      await sandbox.setSecret(`${secret}${createSecret().reveal()}`);
      await eventually(
        "all nodes have the replaced file",
        () => sandbox.logs().match(/reloaded \/run\/secrets/g)?.length === 3,
      );
      await stop(nodes.slice(1));
      await eventually("a node alone is not ready", async () => (await readiness()) === 1);
      assert.equal(await health(), 0);
      await stop([first]);
      assert.equal(await health(), 1);
      assert.equal(await caucus((await up(11))[2], "kv get hello"), "world");
    }),
);

/** As a kubelet sets them for a pod in the namespace `shop` that has these fields. */
function variablesOf(env: readonly EnvVar[], ofPod: Readonly<Record<string, string>>): string[] {
  const fields: typeof ofPod = { "metadata.namespace": "shop", ...ofPod };
  return env.map(
    ({ name, value = "", valueFrom }) =>
      `${name}=${fields[valueFrom?.fieldRef?.fieldPath ?? ""] ?? value.replaceAll("$(NAMESPACE)", "shop")}`,
  );
}

/** Returns a function that starts a pod of these manifests, each time with a new address. */
async function podsOf(
  sandbox: Sandbox,
  folder: string,
  network = "10.0.0.",
): Promise<(index: number, volume?: string) => Promise<Container>> {
  const text = await run("kubectl", "kustomize", join(REPOSITORY, "deploy/kubernetes", folder));
  const { spec } = parseAllDocuments(text)
    .map((one) => one.toJS())
    .find(({ kind }) => kind === "StatefulSet");
  const { env = [], volumeMounts }: ContainerSpec = spec.template.spec.containers[0];
  const names = new Map<number, string>();
  let started = 0;
  return async (index, volume = `data-${index}`) => {
    const address = `${network}${++started}`;
    const variables = variablesOf(env, {
      "metadata.labels['apps.kubernetes.io/pod-index']": String(index),
      "status.podIP": address,
    });
    const secretPath = volumeMounts?.find(({ name }) => name === "secret")?.mountPath ?? "";
    const hasTmp = volumeMounts?.some(({ mountPath }) => mountPath === "/tmp") ?? false;
    const pod = await sandbox.run({ address, volume, secretPath, hasTmp, variables });
    // As in Kubernetes, DNS learns of a pod only after it has started.
    await eventually(`pod ${index} is alive`, () => pod.get("/livez", address));
    names.set(
      index,
      `${address} ${spec.serviceName} caucus-${index}.${spec.serviceName} caucus.shop.svc`,
    );
    sandbox.setNames([...names.values()]);
    return pod;
  };
}

test(
  "S1-55: pods form a cluster, move all at once, lose a volume, are resized and restored",
  needsRoot(...ENGINE, "kubectl"),
  (t) =>
    withSandbox(async (sandbox) => {
      const startPod = await podsOf(sandbox, "base");
      const pods: Container[] = [];
      const add = async (step: string, ...starting: Promise<Container>[]): Promise<void> => {
        const beganMs = performance.now();
        pods.push(...(await Promise.all(starting)));
        await allVote(pods);
        t.diagnostic(`${step}: ${Math.round(performance.now() - beganMs)} ms`);
      };
      await add("first start", startPod(1), startPod(2), startPod(3));
      await caucus(pods[0], "kv put hello world --endpoint caucus.shop.svc:10000");
      await assertReverts(pods[0]);
      await assertServesEtcd(pods[0], "caucus.shop.svc");
      await stop(pods.splice(0));
      await add("new addresses", startPod(2), startPod(3), startPod(1));
      await stop(pods.splice(2));
      await add("empty volume", startPod(1, "new-1"));
      await add("five", startPod(4), startPod(5));
      for (const index of [5, 4]) await caucus(pods[0], `cluster remove ${index}`);
      await stop(pods.splice(3));
      await allVote(pods);
      for (const index of [4, 5]) await caucus(pods[0], `cluster policy --readmit ${index}`);
      await add("five again", startPod(4, "new-4"), startPod(5, "new-5"));
      const first = pods[2] as Container;
      await caucus(first, "backup /data/.backup");
      await stop(pods.splice(0));
      await outputOf(
        first.exec(
          "sh",
          "-c",
          "rm -r /data/* && caucus restore /data/.backup --data-dir /data --id 1",
        ),
      );
      await add("restored", startPod(1, "new-1"), startPod(2, "new-2"), startPod(3, "new-3"));
      for (const pod of pods) assert.equal(await caucus(pod, "kv get hello"), "world");
    }),
);

test(
  "the pod of the overlay single is a cluster, also at a new address",
  needsRoot(...ENGINE, "kubectl"),
  () =>
    withSandbox(async (sandbox) => {
      const startPod = await podsOf(sandbox, "overlays/single");
      for (const command of ["kv put hello world", "kv get hello"]) {
        const pod = await startPod(1);
        await allVote([pod]);
        await caucus(pod, command);
        await stop([pod]);
      }
    }),
);

test(
  "pods that have only IPv6 answer probes and form a cluster",
  needsRoot(...ENGINE, "kubectl"),
  () =>
    withSandbox(async (sandbox) => {
      const startPod = await podsOf(sandbox, "base", "fd00::");
      const pods = await Promise.all([startPod(1), startPod(2), startPod(3)]);
      await allVote(pods);
      await caucus(pods[0], "kv put hello world --endpoint caucus.shop.svc:10000");
      assert.equal(await caucus(pods[1], "kv get hello"), "world");
      await stop(pods);
    }),
);

test(
  "the DaemonSet's agent serves other pods, and its services outlast its pod",
  needsRoot(...ENGINE, "kubectl"),
  () =>
    withSandbox(async (sandbox) => {
      const member = await (await podsOf(sandbox, "overlays/single"))(1);
      await allVote([member]);
      sandbox.setNames([`${member.address} caucus`]);
      const secret = await outputOf(member.exec("caucus", "secret", "agent"));
      await sandbox.addSecretFile("agent.secret", secret);
      await caucus(member, "auth role set agents registry:node");
      await sandbox.addSecretFile(
        "agent.token",
        await caucus(member, "auth token create agents --roles agents"),
      );
      const token = await caucus(member, "auth token create me --roles admin");
      const text = await run("kubectl", "kustomize", join(REPOSITORY, "deploy/kubernetes/agents"));
      const all = parseAllDocuments(text).map((one) => one.toJS());
      const ofKind = (wanted: string) => all.find(({ kind }) => kind === wanted);
      const { env = [], volumeMounts }: ContainerSpec =
        ofKind("DaemonSet").spec.template.spec.containers[0];
      const startAgent = (address: string, ...more: readonly string[]): Promise<Container> =>
        sandbox.run({
          address,
          volume: address,
          secretPath: volumeMounts?.[0]?.mountPath ?? "",
          variables: [
            ...Object.entries(ofKind("ConfigMap").data).map((pair) => pair.join("=")),
            ...variablesOf(env, { "spec.nodeName": "machine-1", "status.hostIP": "192.0.2.7" }),
            ...more,
          ],
        });
      const fromPod = (agent: Container, path: string, method = "GET"): Promise<string> => {
        sandbox.setNames([`${member.address} caucus`, `${agent.address} caucus-agent.shop.svc`]);
        const init = {
          method,
          headers: { "X-Consul-Token": token },
          body: method === "PUT" ? '{"Name":"web"}' : null,
        };
        const script = `fetch("http://caucus-agent.shop.svc:10000${path}", ${JSON.stringify(init)})
          .then(async (response) => console.log(response.status, await response.text()))`;
        return outputOf(member.exec("node", "-e", script));
      };
      await startAgent("10.0.0.20");
      await eventually("a pod outside the network fails", () =>
        sandbox.logs().includes("--plain-http-networks"),
      );
      for (const address of ["10.0.0.21", "10.0.0.22"]) {
        const agent = await startAgent(address, "CAUCUS_PLAIN_HTTP_NETWORKS=10.0.0.0/24");
        await eventually("the agent is ready", async () =>
          (await agent.get("/readyz?strict")).includes('"ready":true'),
        );
        if (address === "10.0.0.21")
          assert.match(await fromPod(agent, "/v1/agent/service/register", "PUT"), /^200/);
        await eventually("the agent has the service", async () =>
          (await fromPod(agent, "/v1/agent/services")).includes('"web"'),
        );
        assert.match(
          await fromPod(agent, "/v1/catalog/service/web"),
          /"Node":"machine-1".*"Address":"192.0.2.7"/,
        );
        await stop([agent]);
      }
    }),
);
