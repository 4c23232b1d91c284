import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { eventually, scaled } from "@caucus/base/testing";
import { shell, startExample } from "../example.ts";
import { START_MS_MAX, withPrograms } from "../stage.ts";
import { clientOf } from "./kubernetes-client.ts";
import { undoesDeletionsOfOwners } from "./kubernetes-owners.ts";

test(
  "Kubernetes makes the pods of a deployment, and keeps the objects that a revert puts back",
  withPrograms(
    ["kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubectl", "openssl", "curl"],
    async (stage) => {
      const example = await startExample(stage, "kubernetes");
      const { lines, portBase } = example;
      const [configure = "", create = "", getPods = "", listKeys = ""] = lines;
      const kubectl = (line: string) =>
        shell(configure, `export KUBECACHEDIR="${stage.folder}"`, line);
      const hasPods = (count: number) =>
        eventually(
          `${count} pods, in Kubernetes and in Caucus`,
          async () => {
            assert.equal((await kubectl(getPods)).match(/web-/g)?.length ?? 0, count);
            assert.equal((await shell(listKeys)).match(/web-/g)?.length ?? 0, count);
          },
          START_MS_MAX,
        );
      await kubectl(create);
      await hasPods(3);
      await kubectl("kubectl delete deployment web");
      await hasPods(0);
      await undoesDeletionsOfOwners(stage, example, kubectl);
      await undoesMistakes(stage.folder, portBase, kubectl);
    },
  ),
);

const MAPS = "/api/v1/namespaces/default/configmaps";
const PREFIX = "/registry/configmaps/default/map-";
/** The API server deletes the objects of one request in turn, and gives up after a minute. */
const DELETIONS = 10;
const DELETED = DELETIONS * 20 * scaled(5);
const OBJECTS = DELETED + 20;

/**
 * The API server ends a watch that falls behind, and client-go then resumes after the last revision that it
 * saw. This client does so every 97 events too, and never lists again, so an event that it misses stays missed.
 */
async function startInformer(ask: ReturnType<typeof clientOf>) {
  const good = new Set<string>();
  let { resourceVersion } = JSON.parse(await text(await ask(MAPS))).metadata;
  let [events, isOver] = [0, false];
  const follow = async () => {
    while (!isOver) {
      const input = await ask(
        `${MAPS}?watch=1&labelSelector=fate&timeoutSeconds=5&resourceVersion=${resourceVersion}`,
      );
      for await (const line of createInterface({ input }).on("error", () => {})) {
        const { object, type } = JSON.parse(line);
        assert.notEqual(type, "ERROR", line);
        resourceVersion = object.metadata.resourceVersion;
        if (type !== "DELETED" && object.metadata.labels.state === "good") good.add(object.data.n);
        else good.delete(object.data.n);
        if (++events % 97 === 0) break;
      }
      input.destroy();
    }
  };
  const running = follow();
  running.catch(() => {});
  return {
    good,
    running,
    [Symbol.dispose]() {
      isOver = true;
    },
  };
}

async function undoesMistakes(
  folder: string,
  portBase: number,
  kubectl: (line: string) => Promise<string>,
) {
  const ask = clientOf(folder, portBase + 6);
  const caucus = (line: string) =>
    shell(
      `XDG_STATE_HOME="${folder}" npx caucus ${line} --endpoint 127.0.0.1:${portBase} --timeout-ms 60000 2>&1`,
    );
  using informer = await startInformer(ask);
  for (let first = 0; first < OBJECTS; first += 20) {
    const fate = first < DELETED ? `deleted-${(first / 20) % DELETIONS}` : "overwritten";
    const labels = { fate, state: "good" };
    const create = async (n: number) =>
      text(await ask(MAPS, { metadata: { name: `map-${n}`, labels }, data: { n: `${n}` } }));
    await Promise.all(Array.from({ length: 20 }, (_, n) => create(first + n)));
  }
  const watchSees = (count: number) =>
    Promise.race([
      informer.running,
      eventually(
        `the watch shows ${count}`,
        () => assert.equal(informer.good.size, count),
        START_MS_MAX,
      ),
    ]);
  const overwrite = () =>
    kubectl("kubectl label configmaps -l fate=overwritten state=bad --overwrite");
  await watchSees(OBJECTS);
  const time = new Date(
    JSON.parse(
      await caucus(`kv changes ${PREFIX} --json`).then((all) => `${all.trim().split("\n").at(-1)}`),
    ).time_ms,
  ).toISOString();
  const revert = async (more: string) => {
    await watchSees(0);
    assert.match(
      await caucus(`kv revert ${PREFIX} --to ${time} --yes ${more}`),
      new RegExp(`create ${DELETED}, overwrite 20, delete 0`),
    );
    await watchSees(OBJECTS);
    assert.equal(
      JSON.parse(await text(await ask(`${MAPS}?labelSelector=state=good`))).items.length,
      OBJECTS,
    );
  };
  const spoil = async () => {
    await overwrite();
    const remove = (_: unknown, n: number) =>
      kubectl(`kubectl delete --raw "${MAPS}?labelSelector=fate=deleted-${n}" >/dev/null`);
    await Promise.all(Array.from({ length: DELETIONS }, remove));
  };
  await spoil();
  await revert("");
  await spoil();
  await caucus(`backup "${folder}/backup"`);
  await caucus("kv compact now");
  await revert(`--backup "${folder}/backup"`);
}
