/** Kubernetes keeps its state in Caucus. The programs are in kubernetes-server and -client of conda-forge. */
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { scaled, startEtcd } from "@caucus/base/testing";
import { metric, type ProcessCluster } from "@caucus/cli/testing";
import { needs, REPOSITORY, run, runRecipe, temporaryFolder } from "@caucus/e2e/testing";
import { createSecret } from "@caucus/security";
import {
  ControlPlane,
  configMap,
  KUBERNETES,
  runWorkload,
  scaleDeployment,
  within,
} from "./control-plane.ts";
import { restartInTurn, withEtcdApi } from "./etcd-cluster.ts";

const CAUCUS = join(REPOSITORY, "bin/caucus.js");
const HAS_KUBERNETES = needs(...KUBERNETES);

function serversAt(scheme: string, addresses: readonly string[]): string {
  return `--etcd-servers=${addresses.map((address) => `${scheme}://${address}`).join()}`;
}

/** Eight users who create, change, list and delete objects until they are stopped. */
function startUsers(plane: ControlPlane, namespace: string) {
  const failures: string[] = [];
  let [answers, isStopping] = [0, false];
  const work = async (user: number) => {
    const maps = `${within(namespace)}/configmaps`;
    for (let round = 0; !isStopping; round++) {
      const name = `u${user}-${round}`;
      for (const [line, body] of [
        [`POST ${maps}`, configMap(name, 1_000)],
        [`PATCH ${maps}/${name}`, configMap(name, 2_000)],
        [`GET ${maps}?limit=5`],
        [`DELETE ${maps}/${name}`],
      ] as const) {
        const { status, text } = await plane.ask(line, body);
        if (status < 300) answers++;
        else failures.push(`${line}: ${text}`);
      }
    }
  };
  const users = Promise.all(Array.from({ length: 8 }, (_, user) => work(user)));
  users.catch(() => {});
  return {
    failures,
    answers: () => answers,
    progress(count: number) {
      const wanted = answers + count;
      return plane.until(`${count} more answers`, async () => answers >= wanted);
    },
    async [Symbol.asyncDispose]() {
      isStopping = true;
      await users;
    },
  };
}

async function survivesFaults(t: TestContext, cluster: ProcessCluster, plane: ControlPlane) {
  await plane.makeNamespace("faults");
  await using users = startUsers(plane, "faults");
  const before = await plane.elections();
  await Promise.all([
    restartInTurn(cluster, () => users.progress(200)),
    runWorkload(plane, "work"),
  ]);
  assert.deepEqual(users.failures, []);
  t.diagnostic(`${users.answers()} requests during the workload and the restarts`);
  await (await cluster.leader()).kill("SIGKILL");
  // A controller gives up when it has not renewed its lease for 10 s.
  const lateMs = Date.now() + 12_000;
  await plane.until("both controllers have renewed since", async () =>
    (await plane.elections()).every(({ renewTime }) => Date.parse(renewTime) > lateMs),
  );
  const holders = (leases: typeof before) => leases.map(({ holderIdentity }) => holderIdentity);
  assert.deepEqual(holders(await plane.elections()), holders(before));
  t.diagnostic(`${users.failures.length} requests failed with the leader: ${users.failures[0]}`);
}

test(
  "Kubernetes works through a rolling restart, and outlasts the leader",
  HAS_KUBERNETES,
  async (t) => {
    await using folder = await temporaryFolder();
    await withEtcdApi({}, async (cluster, addresses) => {
      await using plane = await ControlPlane.start(folder.path, [serversAt("http", addresses)]);
      await survivesFaults(t, cluster, plane);
    });
  },
);

test("it does the same with a secret, and the rights of the guide", HAS_KUBERNETES, async (t) => {
  await using folder = await temporaryFolder();
  const at = (name: string) => join(folder.path, name);
  const issue = (name: string, ...more: string[]) =>
    run(
      "openssl",
      "req",
      "-x509",
      "-newkey",
      "rsa:2048",
      "-nodes",
      "-subj",
      `/CN=${name}`,
      ...more,
    );
  await issue("clients", "-keyout", at("clients.key"), "-out", at("clients.pem"));
  await issue(
    ...["apiserver", "-keyout", at("client.key"), "-out", at("client.pem")],
    ...[
      "-CA",
      at("clients.pem"),
      "-CAkey",
      at("clients.key"),
      "-addext",
      "basicConstraints=CA:FALSE",
    ],
  );
  const options = { secret: createSecret(), flags: ["--client-ca-file", at("clients.pem")] };
  await withEtcdApi(options, async (cluster, addresses) => {
    const root = ["--secret-file", cluster.secretFile];
    await runRecipe("guides/kubernetes.md", "A new cluster", folder.path, {
      CAUCUS_ENDPOINT: cluster.node(1).apiAddress,
      CAUCUS_SECRET_FILE: cluster.secretFile,
    });
    await writeFile(at("ca.pem"), await run(process.execPath, CAUCUS, "secret", "ca", ...root));
    await using plane = await ControlPlane.start(folder.path, [
      ...[serversAt("https", addresses), `--etcd-cafile=${at("ca.pem")}`],
      ...[`--etcd-certfile=${at("client.pem")}`, `--etcd-keyfile=${at("client.key")}`],
    ]);
    await survivesFaults(t, cluster, plane);
  });
});

test(
  "a control plane that ran on etcd goes on after the import",
  needs("etcd", ...KUBERNETES),
  async () => {
    await using folder = await temporaryFolder();
    await using etcd = await startEtcd(folder.path);
    const client = `http://${etcd.address}`;
    const kept = `${within("moved")}/configmaps/kept`;
    const old = await (async () => {
      await using plane = await ControlPlane.start(folder.path, [`--etcd-servers=${client}`]);
      await plane.makeNamespace("moved");
      await scaleDeployment(plane, "moved", 10);
      return await plane.json(`POST ${within("moved")}/configmaps`, configMap("kept", 100_000));
    })();
    const first = join(folder.path, "first-node");
    await run(process.execPath, CAUCUS, "import", "--from-etcd", client, "--data-dir", first);
    await withEtcdApi({ dataDirectories: [first] }, async (_cluster, addresses) => {
      await using plane = await ControlPlane.start(folder.path, [serversAt("http", addresses)]);
      assert.deepEqual((await plane.json(`GET ${kept}`)).data, old.data);
      const { metadata } = await plane.json(`PATCH ${kept}`, { data: { more: "1" } });
      assert.ok(Number(metadata.resourceVersion) > Number(old.metadata.resourceVersion));
      await scaleDeployment(plane, "moved", 50);
    });
  },
);

test(
  "churn fails no request, and ten minutes of it leave disk and memory flat, and the caches true",
  HAS_KUBERNETES,
  async (t) => {
    await using folder = await temporaryFolder();
    await withEtcdApi({}, async (cluster, addresses) => {
      await using plane = await ControlPlane.start(folder.path, [serversAt("http", addresses)]);
      await plane.makeNamespace("churn");
      await using users = startUsers(plane, "churn");
      const largest = async (name: string) =>
        Math.max(...(await Promise.all(cluster.nodes.map((node) => metric(node, name))))) / 2 ** 20;
      const minutes = Array.from({ length: scaled(10) }, () => ({ disk: 0, memory: 0 }));
      for (const minute of minutes) {
        // The disk is freed by the amount written, so a slow machine needs longer minutes.
        const [endMs, enough] = [performance.now() + 60_000, users.answers() + 10_000];
        while (performance.now() < endMs || users.answers() < enough) {
          await users.progress(200);
          minute.disk = Math.max(minute.disk, await largest("caucus_storage_disk_bytes"));
          minute.memory = Math.max(minute.memory, await largest("process_resident_memory_bytes"));
        }
      }
      assert.deepEqual(users.failures, []);
      const growing = (["disk", "memory"] as const).filter((of) => {
        const peaks = minutes.map((minute) => Math.round(minute[of]));
        t.diagnostic(
          `${of} in MiB, by minute, during ${users.answers()} requests: ${peaks.join(" ")}`,
        );
        return Math.max(...peaks.slice(6)) >= 1.3 * Math.max(...peaks.slice(0, 6));
      });
      // Both grow for six minutes, and Kubernetes checks its caches every five.
      if (minutes.length <= 6) return;
      const { text } = await plane.ask("GET /metrics");
      assert.match(text, /^apiserver_storage_consistency_checks_total\{.*status="success"/m);
      assert.doesNotMatch(text, /^apiserver_storage_consistency_checks_total\{.*status="failure"/m);
      assert.deepEqual(growing, []);
    });
  },
);
