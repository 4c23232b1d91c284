/** An operator deletes junk while Kubernetes runs on the same members. */
import assert from "node:assert/strict";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { eventually, freePorts, scaled } from "@caucus/base/testing";
import { ask, type Endpoint, metric } from "@caucus/cli/testing";
import { OPEN_REVISION } from "../../keys/deletions/deleting-cluster.ts";
import { outputOf } from "../../testing/programs.ts";
import { START_MS_MAX, withPrograms } from "../stage.ts";
import { CONTROL_PLANE, CONTROL_PLANE_PROGRAMS } from "./control-plane.ts";
import { startEtcdPort } from "./etcd-port.ts";
import { clientOf } from "./kubernetes-client.ts";

const PROGRAMS = [...CONTROL_PLANE_PROGRAMS, "etcdctl"];
const LEASES = scaled(300, 100);
const KEYS_OF_LEASE = 1_000;
const MAPS = "/api/v1/namespaces/default/configmaps";
const ELECTIONS = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases";

/** Like Kubernetes' events, the keys of one lease are spread over the whole range. */
async function fill(node: Endpoint): Promise<void> {
  const value = "v".repeat(100);
  for (let count = 0; count < LEASES; count++)
    await eventually("the keys of a lease are put", async () => {
      const lease = Object(
        (await ask(node, "/api/leases", { json: { ttl_ms: 3_600_000 } })).body,
      ).id;
      const success = Array.from({ length: KEYS_OF_LEASE }, (_, n) => ({
        op: "put",
        key: `/junk/${n}/${count}`,
        value,
        lease,
      }));
      const { body, status } = await ask(node, "/api/txn?timeout_ms=25000", { json: { success } });
      assert.equal(status, 200, JSON.stringify(body));
    });
}

test(`N350: Kubernetes keeps its leaders, and creates and lists ConfigMaps, while etcdctl deletes ${LEASES * KEYS_OF_LEASE} keys with leases`, (t) =>
  withPrograms(PROGRAMS, async (stage) => {
    const { addresses, cluster } = await startEtcdPort(3, false);
    stage.defer(() => cluster.stop());
    await fill(cluster.node(1));
    const [port = 0] = await freePorts(1);
    const servers = addresses.map((address) => `http://${address}`).join();
    const plane = stage.start("bash", [CONTROL_PLANE, `--etcd-servers=${servers}`], {
      WORK_DIR: stage.folder,
      API_PORT: `${port}`,
    });
    const call = async (path: string, body?: object) =>
      JSON.parse(await text(await clientOf(stage.folder, port)(path, body)));
    const elections = () =>
      Promise.all(
        ["kube-controller-manager", "kube-scheduler"].map(
          async (name) => (await call(`${ELECTIONS}/${name}`)).spec,
        ),
      );
    // The controllers publish this one.
    await eventually("the controllers work", () => call(`${MAPS}/kube-root-ca.crt`), START_MS_MAX);
    const before = await eventually("both have a leader", elections, START_MS_MAX);

    const beganMs = performance.now();
    const deletion = stage.start("etcdctl", [
      `--endpoints=${servers}`,
      "--dial-timeout=20s",
      "--command-timeout=30m",
      "del",
      "--prefix",
      "/junk/",
    ]);
    const openRevision = () => metric(cluster.node(1), OPEN_REVISION);
    const renewals = before.map(() => new Set<string>());
    const longestMs = { create: 0, list: 0 };
    const timed = async (what: keyof typeof longestMs, path: string, body?: object) => {
      const sentMs = performance.now();
      const answer = await call(path, body);
      longestMs[what] = Math.max(longestMs[what], Math.round(performance.now() - sentMs));
      return answer;
    };
    let [made, madeMeanwhile] = [0, 0];
    while (deletion.end === undefined) {
      const wasOpen = (await openRevision()) > 0;
      await timed("create", MAPS, { metadata: { name: `map-${made++}`, labels: { test: "1" } } });
      assert.equal((await timed("list", `${MAPS}?labelSelector=test`)).items.length, made);
      const leaders = await elections();
      if (!wasOpen || (await openRevision()) === 0) continue;
      madeMeanwhile++;
      for (const [at, { renewTime }] of leaders.entries()) renewals[at]?.add(renewTime);
    }
    assert.equal(await outputOf(deletion), `${LEASES * KEYS_OF_LEASE}\n`);
    t.diagnostic(`the deletion took ${Math.round(performance.now() - beganMs)} ms`);
    t.diagnostic(
      `${madeMeanwhile} ConfigMaps meanwhile; the longest calls in ms: ${JSON.stringify(longestMs)}`,
    );
    t.diagnostic(
      `the leaders' renewals that were seen meanwhile: ${renewals.map(({ size }) => size)}`,
    );
    assert.ok(madeMeanwhile > 0, "Kubernetes has waited for the deletion");

    // A leader that could not renew in time exits, and ends the control plane.
    const ended = await elections();
    await eventually("the same leaders renew again", async () => {
      for (const [at, { acquireTime, holderIdentity, renewTime }] of (
        await elections()
      ).entries()) {
        assert.deepEqual(
          [holderIdentity, acquireTime],
          [before[at].holderIdentity, before[at].acquireTime],
        );
        assert.notEqual(renewTime, ended[at].renewTime);
      }
    });
    assert.equal(plane.child.exitCode, null);
  })(t));
