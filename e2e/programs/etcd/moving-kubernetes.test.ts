/** The steps of docs/guides/etcd.md, for a control plane as kubeadm makes it. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { startEtcd } from "@caucus/base/testing/internal";
import { runCommand } from "@caucus/cli/internal";
import { finish, hasSaid, startFollowing } from "../../etcd/following.ts";
import { freeAddress } from "../../etcd/moving.ts";
import { certificateFlags, makeCertificates, startAsPrinted } from "../../etcd/real-etcd.ts";
import { shell } from "../example.ts";
import { START_MS_MAX, stop, withPrograms } from "../stage.ts";

const CONTROL_PLANE = join(import.meta.dirname, "../../../../examples/kubernetes/control-plane.sh");
const PROGRAMS = [
  "etcd",
  "etcdctl",
  "kube-apiserver",
  "kube-controller-manager",
  "kube-scheduler",
  "kubectl",
  "openssl",
];

test(
  "Kubernetes moves from an etcd with certificates to three members, with the same flags and objects",
  withPrograms(PROGRAMS, async (stage) => {
    const { folder } = stage;
    const guard = await makeCertificates(folder, {
      client: ["/O=system:masters/CN=kube-apiserver-etcd-client"],
      nameless: ["/O=system:masters"],
    });
    await using etcd = await startEtcd(folder, "https", guard);
    const url = `https://${etcd.address}`;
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
    const before = stage.start("bash", [CONTROL_PLANE, ...flags], environment);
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
    await using _second = await startAsPrinted(printed, folder, await freeAddress(), {
      first,
      id: 2,
    });
    await using _third = await startAsPrinted(printed, folder, third, { first, id: 3 });
    const asRoot = [`--endpoint=${first.listen}`, `--secret-file=${folder}/secret`];
    await eventually(
      "three voters",
      async () => (await runCommand(["members", ...asRoot])).out.match(/voter/g)?.length === 3,
      START_MS_MAX,
    );
    assert.equal(await objectsAt(third), objects);

    stage.start("bash", [CONTROL_PLANE, ...flags], environment);
    await hasPods(3);
    await kubectl("scale deployment web --replicas=5");
    await hasPods(5);
    await etcdctl(etcd.address, "client", `snapshot save ${folder}/saved`);
    assert.doesNotMatch((await runCommand(["doctor", ...asRoot])).out, /was refused/);
    await assert.rejects(
      shell(`etcdctl --endpoints ${url} --cacert ${folder}/ca.crt get a`),
      /this port requires a client certificate/,
    );
    await assert.rejects(
      shell(`etcdctl --endpoints http://${etcd.address} --user a:b get a`),
      /requires TLS/,
    );
    assert.match(
      (await runCommand(["doctor", ...asRoot])).out,
      /refused .* requires a client certificate/,
    );
  }),
);
