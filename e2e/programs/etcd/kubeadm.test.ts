/** Runs the commands of docs/guides/kubernetes.md, on the files that kubeadm writes. */
import assert from "node:assert/strict";
import { cpSync, readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import type { CaucusProcess } from "@caucus/cli/testing";
import { finish, hasSaid } from "../../etcd/following.ts";
import { needsRoot } from "../../testing/programs.ts";
import { recipesOf } from "../../testing/recipes.ts";
import { START_MS_MAX, stop, withPrograms } from "../stage.ts";
import { Machine } from "./kubeadm-machines.ts";

const PROGRAMS = [
  "curl",
  "etcd",
  "etcdctl",
  "kubeadm",
  "kube-apiserver",
  "kubectl",
  "nsenter",
  "openssl",
  "unshare",
];
const CONFIG = `apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: { advertiseAddress: 10.0.0.$ID }
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: $(kubeadm version -o short)
apiServer: { extraArgs: [{ name: etcd-compaction-interval, value: 2s }] }`;
const ETCDCTL =
  "etcdctl --endpoints https://10.0.0.1:2379 --cacert $PKI/ca.crt --cert $PKI/../apiserver-etcd-client.crt --key $PKI/../apiserver-etcd-client.key";

/** Gives the blocks of a section one after the other. */
function stepsOf(heading: string): () => string {
  const left = [...recipesOf("guides/kubernetes.md", heading)];
  return () => left.shift() ?? assert.fail(`"${heading}" has no further commands`);
}

async function isReady(plane: Machine): Promise<void> {
  await plane.syncPods();
  const ask = "kubectl --kubeconfig /etc/kubernetes/super-admin.conf get --raw /readyz";
  await eventually("the API server is ready", () => plane.run(`sleep 0.5; ${ask}`), START_MS_MAX);
}

/** Proves that the API server, with its certificate, writes and compacts in the store that serves now. */
async function assertCompacts(plane: Machine, name: string): Promise<void> {
  const created = `kubectl create configmap ${name} -o 'jsonpath={.metadata.resourceVersion}'`;
  const revision = await plane.run(created);
  await eventually(
    "a compaction",
    () =>
      assert.rejects(
        plane.run(`sleep 0.5; ${ETCDCTL} get compact_rev_key --rev ${revision}`),
        /has been compacted/,
      ),
    START_MS_MAX,
  );
}

async function assertRenews(plane: Machine): Promise<void> {
  const serial = "openssl x509 -noout -serial";
  const served = `openssl s_client -connect 10.0.0.1:2379 </dev/null 2>/dev/null | ${serial}`;
  const before = await plane.run(served);
  const peer = await plane.run(`${serial} -in $PKI/peer.crt`);
  await plane.run("kubeadm certs renew all --config /etc/caucus/external.yaml");
  assert.equal(await plane.run(`${serial} -in $PKI/peer.crt`), peer);
  // As after three upgrades.
  const old = `v1.${Number((await plane.run("kubeadm version -o short")).split(".")[1]) - 3}.0`;
  await plane.run(
    `sed -i 's/^kubernetesVersion:.*/kubernetesVersion: ${old}/' /etc/caucus/{stacked,member}.yaml`,
  );
  for (const block of recipesOf("guides/kubernetes.md", "Renew the certificates"))
    await plane.run(block);
  assert.notEqual(await plane.run(`${serial} -in $PKI/peer.crt`), peer);
  await eventually("the new certificate", async () => (await plane.run(served)) !== before);
}

async function assertKeepsJobs(plane: Machine): Promise<void> {
  for (const name of ["healthcheck-client", "server"]) {
    const files = `--cacert $PKI/ca.crt --cert $PKI/${name}.crt --key $PKI/${name}.key`;
    await plane.run(
      `etcdctl --endpoints https://127.0.0.1:2379 ${files} snapshot save nightly && caucus backup verify nightly`,
    );
  }
  assert.match(
    await plane.run(
      "curl -fsS -H 'Accept: text/plain;version=0.0.4' http://127.0.0.1:2381/metrics",
    ),
    /^etcd_server_has_leader/m,
  );
}

const OBJECTS = "kubectl get namespaces,secrets,clusterroles,configmaps -A -o json";
const KUBEADM_CONFIG = "kubectl -n kube-system get configmap kubeadm-config -o yaml";

/** Returns the members. */
async function moveThere(plane: Machine, others: readonly Machine[], step: () => string) {
  const before = await plane.run(OBJECTS);
  const [prepare, issue] = [step(), step()];
  await plane.run(prepare);
  const secret = readFileSync(plane.etc("caucus/secret"));
  await assert.rejects(plane.run(prepare));
  assert.deepEqual(readFileSync(plane.etc("caucus/secret")), secret);
  for (const machine of others)
    cpSync(plane.etc("caucus"), machine.etc("caucus"), { recursive: true });
  for (const machine of [plane, ...others]) await machine.run(issue);
  const importing = plane.start(step());
  await hasSaid(importing, /The copy is complete/);
  await plane.run(step());
  await plane.syncPods();
  await finish(importing);
  await plane.run(step());
  await plane.syncPods();
  const [node, role] = [step(), step()];
  // kubeadm reset deletes this folder.
  assert.doesNotMatch(node, /\$PKI|\/etc\/kubernetes/);
  const members = [plane, ...others].map((machine) => machine.start(node));
  plane.profile.push("export CAUCUS_TIMEOUT_MS=60000");
  const hasVoters = async () => (await plane.run(role)).match(/voter/g)?.length === 3;
  await eventually("three voters", hasVoters, START_MS_MAX);
  await plane.run(step());
  await isReady(plane);
  assert.equal(await plane.run(OBJECTS), before);
  await plane.run(step());
  assert.match(await plane.run(KUBEADM_CONFIG), /etcd:\n +external:/);
  return members;
}

async function moveBack(plane: Machine, members: readonly CaucusProcess[]): Promise<void> {
  const step = stepsOf("Go back to etcd");
  const [stopApiServer, exporting] = [step(), step()];
  await assert.rejects(plane.run(exporting), /WRITTEN TO.*Nothing was saved/s);
  const before = await plane.run(OBJECTS);
  await plane.run(stopApiServer);
  await plane.syncPods();
  const [, token] = /--initial-cluster-token (\S+)/.exec(await plane.run(exporting)) ?? [];
  // A store of a gigabyte would get this flag.
  await plane.run("sed -i 's/^  etcd .*/& --quota-backend-bytes 3221225472/' etcd.txt");
  const names = `NAME=machine-1 PEERS=machine-1=https://$IP:2380 TOKEN=${token}`;
  const [restore, startPods] = [`${names}\n${step()}`, step()];
  await Promise.all(members.map(stop));
  // Whoever forgets the restore gets no etcd, and not an empty one, nor the old one.
  assert.equal((await plane.startPod(plane.etc("caucus/etcd.yaml")).ended).code, 1);
  for (const block of [restore, startPods]) await assert.rejects(plane.run(block));
  assert.deepEqual(readdirSync(plane.etc("kubernetes/manifests")), []);
  await plane.run(`rm -r /var/lib/etcd/member\n${restore}`);
  await plane.run(startPods);
  await isReady(plane);
  assert.equal(await plane.run(OBJECTS), before);
  await plane.run(step());
  assert.match(await plane.run(KUBEADM_CONFIG), /etcd:\n +local:/);
  const metrics = await plane.run("curl -fsS http://127.0.0.1:2381/metrics");
  assert.match(metrics, /^etcd_server_quota_backend_bytes 3.221225472e\+09$/m);
}

test(
  "a kubeadm cluster goes to three secured members and back, by the commands of the guide",
  needsRoot(),
  withPrograms(PROGRAMS, async (stage) => {
    const plane = await Machine.start(stage, 1);
    const others = [await Machine.start(stage, 2, plane), await Machine.start(stage, 3, plane)];
    const step = stepsOf("Move a kubeadm cluster");
    const variables = step();
    for (const machine of [plane, ...others]) {
      machine.profile.push(variables);
      await machine.run(`cat > init.yaml <<END\n${CONFIG}\nEND`);
    }
    const phases = ["certs all", "kubeconfig all", "etcd local", "control-plane apiserver"];
    for (const phase of phases) await plane.run(`kubeadm init phase ${phase} --config init.yaml`);
    await isReady(plane);
    await plane.run("kubeadm init phase upload-config kubeadm --config init.yaml");
    await plane.run("kubectl create secret generic early --from-literal a=b");
    const certificate = () => readFileSync(plane.etc("kubernetes/pki/apiserver-etcd-client.crt"));
    const original = certificate();

    const members = await moveThere(plane, others, step);
    await assertCompacts(plane, "on-caucus");
    assert.deepEqual(certificate(), original);
    await assert.rejects(plane.run(`${ETCDCTL} put other 1`), /permission denied/);
    await assertRenews(plane);
    await assertKeepsJobs(plane);
    const renewed = certificate();
    await plane.run(`${stepsOf("Back up")()} caucus backup verify kubernetes.backup`);

    await moveBack(plane, members);
    await assertCompacts(plane, "on-etcd");
    assert.deepEqual(certificate(), renewed);
  }),
);
