/** Kubernetes fills its cache in pages of 10,000 objects, however large those are. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { START_MS_MAX, stop, withPrograms } from "../stage.ts";
import { CONTROL_PLANE, CONTROL_PLANE_PROGRAMS } from "./control-plane.ts";
import { startEtcdPort } from "./etcd-port.ts";
import { clientOf } from "./kubernetes-client.ts";

const SECRETS = 10_000;
const PATH = "/api/v1/namespaces/default/secrets";
const ONLY_METADATA = "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1";

test("E40: Kubernetes starts on 10,000 Secrets of 100 kB, and lists and watches them", (t) =>
  withPrograms(CONTROL_PLANE_PROGRAMS, async (stage) => {
    const { addresses, cluster } = await startEtcdPort(1, false, () => ["--storage=rocksdb"]);
    stage.defer(() => cluster.stop());
    const [port = 0] = await freePorts(1);
    const ask = clientOf(stage.folder, port);
    const start = async (...flags: string[]) => {
      const argv = [CONTROL_PLANE, `--etcd-servers=http://${addresses[0]}`, ...flags];
      const plane = stage.start("bash", argv, { WORK_DIR: stage.folder, API_PORT: `${port}` });
      await eventually(
        "Kubernetes is ready",
        () => ask("/api/v1/namespaces/default").then(text),
        START_MS_MAX,
      );
      return plane;
    };
    const create = (name: string) => {
      const data = { release: randomBytes(100_000).toString("base64") };
      return ask(PATH, { metadata: { name, labels: { owner: "helm" } }, data }).then(text);
    };
    const peakMb = (): number => {
      const status = readFileSync(`/proc/${cluster.node(1).pid}/status`, "utf8");
      return Math.round((Number(/VmHWM:\s*(\d+)/.exec(status)?.[1]) * 1_024) / 1e6);
    };

    const first = await start();
    let made = 0;
    const fill = async (): Promise<void> => {
      while (made < SECRETS) await create(`secret-${made++}`);
    };
    await Promise.all([fill(), fill(), fill(), fill()]);
    await stop(first);
    t.diagnostic(`the member's peak after the writes: ${peakMb()} MB`);

    await start();
    // A list by a label is refused until the cache has all Secrets.
    const list = async () =>
      JSON.parse(await text(await ask(`${PATH}?labelSelector=owner`, undefined, ONLY_METADATA)));
    await eventually("the cache is filled", list, START_MS_MAX);
    const { items, metadata } = await list();
    assert.equal(items.length, SECRETS);
    const watch = await ask(`${PATH}?watch=1&resourceVersion=${metadata.resourceVersion}`);
    await create("late");
    const [event] = await once(
      createInterface(watch).on("error", () => {}),
      "line",
    );
    watch.destroy();
    assert.equal(JSON.parse(event).object.metadata.name, "late");
    t.diagnostic(`the member's peak: ${peakMb()} MB`);
    assert.ok(peakMb() < 700, `the member took ${peakMb()} MB`);
  })(t));
