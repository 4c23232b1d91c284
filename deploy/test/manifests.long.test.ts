/** Each file is judged by the program that it is meant for. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { needs, REPOSITORY, run, temporaryFolder, textOf } from "@caucus/e2e/testing";
import { withApiServer } from "./api-server.ts";

test(
  "S1-55: an API server takes all manifests, under the policy restricted",
  needs("kubectl", "kube-apiserver", "etcd"),
  async () => {
    await using folder = await temporaryFolder();
    await withApiServer(folder.path, async (kubectl) => {
      const apply = async (text: string): Promise<string> => {
        const [file, namespace] = [join(folder.path, "all.yaml"), randomUUID()];
        // The kinds of the Prometheus Operator are not installed.
        const known = text.split("---\n").filter((one) => !one.includes("monitoring.coreos.com"));
        await writeFile(file, known.join("---\n"));
        await kubectl("create", "namespace", namespace);
        await kubectl(
          "label",
          "namespace",
          namespace,
          "pod-security.kubernetes.io/warn=restricted",
        );
        return await kubectl(
          "apply",
          "--validate=strict",
          "--warnings-as-errors",
          "-n",
          namespace,
          "-f",
          file,
        );
      };
      for (const name of ["base", "overlays/single", "overlays/production"]) {
        const text = await run("kubectl", "kustomize", join(REPOSITORY, "deploy/kubernetes", name));
        assert.match(await apply(text), /statefulset.apps\/caucus created/);
      }
      const agents = await run(
        "kubectl",
        "kustomize",
        join(REPOSITORY, "deploy/kubernetes/agents"),
      );
      assert.match(await apply(agents), /daemonset.apps\/caucus-agent created/);
      const base = textOf("deploy/kubernetes/base/caucus.yaml");
      await assert.rejects(apply(base.replace("runAsNonRoot: true", "")), /PodSecurity/);
      await assert.rejects(apply(base.replace("ordinals", "ordinal")), /unknown field/);
    });
  },
);

test("Docker Compose takes compose.yaml", needs("docker-compose"), async (t) => {
  // Debian 12 still has that one, which is older than the Compose Specification.
  if ((await run("docker-compose", "version", "--short")).startsWith("1."))
    return t.skip("not installed: docker-compose 2 or later");
  const text = await run("docker-compose", "-f", join(REPOSITORY, "compose.yaml"), "config");
  assert.equal(text.match(/^ {4}read_only: true/gm)?.length, 3);
});

test(
  "systemd takes the units, and rates their exposure at most 1.5 of 10",
  needs("systemd-analyze"),
  async () => {
    await using folder = await temporaryFolder();
    const program = `ExecStart=${REPOSITORY}/packages/cli/bin/caucus.js`;
    for (const name of ["caucus.service", "caucus-agent.service"]) {
      const file = join(folder.path, name);
      await writeFile(file, textOf(`deploy/systemd/${name}`).replace("ExecStart=caucus", program));
      await run("systemd-analyze", "verify", "--recursive-errors=no", file);
      await run("systemd-analyze", "security", "--offline=true", "--threshold=15", file);
    }
  },
);
