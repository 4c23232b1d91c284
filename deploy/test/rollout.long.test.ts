/** The real controller of StatefulSets updates the pods. The test stands in for their kubelets. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { needs, REPOSITORY, start, temporaryFolder } from "@caucus/e2e/testing";
import type { Pod } from "kubernetes-types/core/v1.js";
import { type Kubectl, withApiServer } from "./api-server.ts";

const MANIFESTS = join(REPOSITORY, "deploy/kubernetes");
const LIMIT_MS = 60_000;

/** One StatefulSet, in a namespace of its own. */
class Pods {
  readonly kubectl: Kubectl;

  constructor(kubectl: Kubectl, namespace: string) {
    this.kubectl = (...argv) => kubectl("-n", namespace, ...argv);
  }

  /** Three pods with the image `local`, of which the first is down. */
  static async create(kubectl: Kubectl, namespace: string): Promise<Pods> {
    const pods = new Pods(kubectl, namespace);
    await kubectl("create", "namespace", namespace);
    await pods.kubectl("create", "serviceaccount", "default");
    await pods.kubectl("apply", "-k", join(MANIFESTS, "base"));
    await pods.have("local local local");
    for (const index of [2, 3]) await pods.setReady(index);
    return pods;
  }

  /** Waits for the tags of the images, by the numbers of the pods. */
  async have(tags: string): Promise<void> {
    const look = async (): Promise<void> => {
      const { items }: { items: Pod[] } = JSON.parse(await this.kubectl("get", "pods", "-ojson"));
      const found = items.map(({ spec }) => spec?.containers[0]?.image?.split(":")[1]);
      assert.equal(found.join(" "), tags);
    };
    await eventually(`pods with ${tags}`, look, LIMIT_MS);
  }

  async setReady(index: number): Promise<void> {
    const status = { phase: "Running", conditions: [{ type: "Ready", status: "True" }] };
    const patch = JSON.stringify({ status });
    await this.kubectl("patch", "pod", `caucus-${index}`, "--subresource=status", "-p", patch);
  }

  async update(tag: string): Promise<void> {
    await this.kubectl("set", "image", "statefulset/caucus", `caucus=caucus:${tag}`);
  }
}

test(
  "with the guard, a rollout waits for a pod that is down, and can still be repaired and scaled",
  needs("kubectl", "kube-apiserver", "kube-controller-manager", "etcd"),
  async () => {
    await using folder = await temporaryFolder();
    await withApiServer(folder.path, async (kubectl, controllerConfig) => {
      await using _controller = start(
        "kube-controller-manager",
        ...[`--kubeconfig=${controllerConfig}`, "--controllers=statefulset"],
        ...["--leader-elect=false", "--secure-port=0"],
        // As by default before Kubernetes 1.37.
        "--feature-gates=MaxUnavailableStatefulSet=false",
      );
      const unguarded = await Pods.create(kubectl, "unguarded");
      await unguarded.update("new");
      await unguarded.have("local local new");

      const guard = join(MANIFESTS, "rollout-guard.yaml");
      await kubectl("apply", "--validate=strict", "--warnings-as-errors", "-f", guard);
      const pods = await Pods.create(kubectl, "guarded");
      const deleteAs = (user: string): Promise<string> =>
        pods.kubectl(
          "delete",
          "pod",
          "caucus-3",
          "--dry-run=server",
          `--as=${user}`,
          "--as-group=system:masters",
        );
      await eventually("the guard is in force", () =>
        assert.rejects(
          deleteAs("system:serviceaccount:kube-system:statefulset-controller"),
          /the rollout waits/,
        ),
      );
      await deleteAs("operator");
      await pods.update("bad");
      await eventually("an event says why", async () =>
        (await pods.kubectl("get", "events")).includes("the rollout waits"),
      );
      await pods.have("local local local");
      await pods.setReady(1);
      await pods.have("local local bad");

      await pods.update("good");
      await pods.have("local local good");
      await pods.setReady(3);
      await pods.have("local good good");
      await pods.setReady(2);
      await pods.have("good good good");

      // The first pod is down again, and only the next update helps it.
      await pods.update("best");
      await pods.kubectl("delete", "pod", "caucus-1");
      await pods.have("best good good");
      await pods.setReady(1);
      await pods.have("best good best");
      await pods.setReady(3);
      await pods.have("best best best");
      await pods.setReady(2);
      await pods.kubectl("rollout", "status", "statefulset/caucus", "--timeout=60s");

      await pods.kubectl("delete", "pod", "caucus-1");
      await pods.kubectl("scale", "statefulset/caucus", "--replicas=0");
      await pods.have("");
    });
  },
);
