import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { shell, startExample } from "../example.ts";
import { START_MS_MAX, withPrograms } from "../stage.ts";

test(
  "Kubernetes makes the pods of a deployment, and deletes them with it",
  withPrograms(
    ["kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubectl", "openssl", "curl"],
    async (stage) => {
      const { lines } = await startExample(stage, "kubernetes");
      const [configure = "", create = "", getPods = "", listKeys = ""] = lines;
      const kubectl = (line: string) => shell(configure, `KUBECACHEDIR="${stage.folder}" ${line}`);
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
    },
  ),
);
