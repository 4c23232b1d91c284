/** The steps of docs/guides/etcd.md, for a control plane as kubeadm makes it. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, freePorts, startEtcd } from "@caucus/base/testing";
import { runCommand } from "@caucus/cli/testing";
import { finish, hasSaid, startFollowing } from "../../etcd/following.ts";
import { freeAddress } from "../../etcd/moving.ts";
import {
  certificateFlags,
  makeCertificates,
  restoreAsPrinted,
  startAsPrinted,
} from "../../etcd/real-etcd.ts";
import { shell } from "../example.ts";
import { START_MS_MAX, type Stage, stop, withPrograms } from "../stage.ts";
import { CONTROL_PLANE, CONTROL_PLANE_PROGRAMS } from "./control-plane.ts";

const PROGRAMS = ["etcd", "etcdctl", ...CONTROL_PLANE_PROGRAMS];

async function controlPlaneOf(stage: Stage, url: string) {
  const { folder } = stage;
  const flags = [
    `--etcd-servers=${url}`,
    ...certificateFlags(folder, "client", "etcd-cafile etcd-certfile etcd-keyfile"),
  ];
  const environment = { WORK_DIR: folder, API_PORT: `${(await freePorts(1))[0]}` };
  const kubectl = (line: string) =>
    shell(`kubectl --kubeconfig ${folder}/kubeconfig --cache-dir ${folder}/cache ${line}`);
  const hasPods = (count: number) =>
    eventually(
      `${count} pods`,
      async () => assert.equal((await kubectl("get pods -o name")).match(/web-/g)?.length, count),
      START_MS_MAX,
    );
  const start = () => stage.start("bash", [CONTROL_PLANE, ...flags], environment);
  return { hasPods, kubectl, start };
}

async function assertStrangersAreRefused(
  folder: string,
  url: string,
  asRoot: readonly string[],
): Promise<void> {
  assert.doesNotMatch((await runCommand(["doctor", ...asRoot])).out, /was refused/);
  await assert.rejects(
    shell(`etcdctl --endpoints ${url} --cacert ${folder}/ca.crt get a`),
    /this port requires a client certificate/,
  );
  await assert.rejects(
    shell(`etcdctl --endpoints ${url.replace("https", "http")} --user a:b get a`),
    /requires TLS/,
  );
  assert.match(
    (await runCommand(["doctor", ...asRoot])).out,
    /refused .* requires a client certificate/,
  );
}

/** A watcher has missed only a deletion when `move` begins. It is told to list again, and then gets all changes. */
async function assertObjectsStay(
  kubectl: (line: string) => Promise<string>,
  move: () => Promise<void>,
): Promise<void> {
  const path = "/api/v1/namespaces/default/configmaps?labelSelector=!other";
  const list = async () => JSON.parse(await kubectl(`get --raw '${path}'`));
  const watch = (seen: { metadata: { resourceVersion: string } }) =>
    kubectl(
      `get --raw '${path}&watch=1&timeoutSeconds=1&resourceVersion=${seen.metadata.resourceVersion}'`,
    );
  for (const name of ["kept", "missed"]) await kubectl(`create configmap ${name}`);
  const seen = await list();
  await kubectl("delete configmap missed");
  const before = await list();
  assert.equal(before.items.length, seen.items.length - 1);
  await move();
  await eventually("the API server is ready", () => kubectl("get --raw /readyz"), START_MS_MAX);
  assert.match(await watch(seen), /^\{"type":"ERROR".*"code":410/);
  const after = await list();
  assert.deepEqual(after.items, before.items);
  await kubectl("create configmap new");
  assert.match(await watch(after), /^\{"type":"ADDED".*"name":"new"/);
}

test(
  "Kubernetes moves from an etcd with certificates to three members and back, with the same flags and objects",
  withPrograms(PROGRAMS, async (stage) => {
    const { folder } = stage;
    const guard = await makeCertificates(folder, {
      client: ["/O=system:masters/CN=kube-apiserver-etcd-client"],
      nameless: ["/O=system:masters"],
    });
    await using etcd = await startEtcd(folder, "https", guard);
    const url = `https://${etcd.address}`;
    const { hasPods, kubectl, start } = await controlPlaneOf(stage, url);
    const before = start();
    await eventually("the API server is ready", () => kubectl("get --raw /readyz"), START_MS_MAX);
    const access = certificateFlags(folder, "client", "etcd-ca-file etcd-cert-file etcd-key-file");
    await using command = startFollowing(url, join(folder, "member-1"), ...access);
    await hasSaid(command, /The copy is complete/);
    await kubectl("create deployment web --image=web --replicas=3");
    await hasPods(3);
    await stop(before);

    const etcdctl = (address: string, client: string, line: string) =>
      shell(
        `etcdctl --endpoints https://${address} --dial-timeout 20s ${certificateFlags(folder, client, "cacert cert key").join(" ")} ${line}`,
      );
    const objectsAt = async (address: string) =>
      (await etcdctl(address, "nameless", 'get "" --prefix -w json')).replace(/^.*?"kvs"/, "");
    const objects = await objectsAt(etcd.address);
    assert.ok((JSON.parse(`{"kvs"${objects}`).kvs as unknown[]).length > 200);
    const printed = await finish(command);
    await etcd[Symbol.asyncDispose]();
    await using first = await startAsPrinted(printed, folder, etcd.address);
    const third = await freeAddress();
    await using second = await startAsPrinted(printed, folder, await freeAddress(), {
      first,
      id: 2,
    });
    await using last = await startAsPrinted(printed, folder, third, { first, id: 3 });
    const asRoot = [`--endpoint=${first.listen}`, `--secret-file=${folder}/secret`];
    await eventually(
      "three voters",
      async () => (await runCommand(["members", ...asRoot])).out.match(/voter/g)?.length === 3,
      START_MS_MAX,
    );
    assert.equal(await objectsAt(third), objects);

    const onCaucus = start();
    await hasPods(3);
    await kubectl("scale deployment web --replicas=5");
    await hasPods(5);
    await etcdctl(etcd.address, "client", `snapshot save ${folder}/saved`);
    await assertStrangersAreRefused(folder, url, asRoot);

    await assertObjectsStay(kubectl, async () => {
      await stop(onCaucus);
      const snapshot = [`--etcd-snapshot=${folder}/back`, "--without-auth"];
      const { out } = await runCommand(["export", ...snapshot, ...asRoot]);
      for (const member of [first, second, last]) await member[Symbol.asyncDispose]();
      const restored = await restoreAsPrinted(out, folder, url);
      stage.defer(() => restored[Symbol.asyncDispose]());
      start();
    });
    await assert.rejects(shell(`etcdctl --endpoints ${url} --cacert ${folder}/ca.crt get a`));
    await kubectl("scale deployment web --replicas=6");
    await hasPods(6);
  }),
);
