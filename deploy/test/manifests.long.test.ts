/** Each file is judged by the program that it is meant for. */
import assert from "node:assert/strict";
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { needs, REPOSITORY, run, start, temporaryFolder, textOf } from "./programs.ts";

type Kubectl = (...argv: readonly string[]) => Promise<string>;

/** An API server without nodes: it validates and stores, and runs nothing. */
async function withApiServer(
  folder: string,
  body: (kubectl: Kubectl) => Promise<void>,
): Promise<void> {
  const [port, ...others] = await freePorts(3);
  const [clients, peers] = others.map((other) => `http://127.0.0.1:${other}`);
  const token = randomUUID();
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  await writeFile(join(folder, "key"), privateKey.export({ type: "sec1", format: "pem" }));
  await writeFile(join(folder, "tokens"), `${token},test,1,system:masters`);
  await using _etcd = start(
    "etcd",
    `--data-dir=${folder}/etcd`,
    `--listen-peer-urls=${peers}`,
    `--listen-client-urls=${clients}`,
    `--advertise-client-urls=${clients}`,
  );
  await using _server = start(
    "kube-apiserver",
    ...[`--etcd-servers=${clients}`, "--bind-address=127.0.0.1", `--secure-port=${port}`],
    ...["--advertise-address=192.0.2.1", `--cert-dir=${folder}`],
    ...[`--token-auth-file=${folder}/tokens`, "--service-account-issuer=test"],
    ...["key", "signing-key"].map((use) => `--service-account-${use}-file=${folder}/key`),
  );
  const kubectl: Kubectl = (...argv) =>
    run(
      "kubectl",
      `--server=https://127.0.0.1:${port}`,
      `--token=${token}`,
      "--insecure-skip-tls-verify",
      "--kubeconfig=/dev/null",
      `--cache-dir=${folder}`,
      ...argv,
    );
  await eventually("the API server", () => kubectl("get", "namespace", "default"));
  await body(kubectl);
}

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
      const base = textOf("deploy/kubernetes/base/caucus.yaml");
      await assert.rejects(apply(base.replace("runAsNonRoot: true", "")), /PodSecurity/);
      await assert.rejects(apply(base.replace("ordinals", "ordinal")), /unknown field/);
    });
  },
);

test("Docker Compose takes compose.yaml", needs("docker-compose"), async () => {
  const text = await run("docker-compose", "-f", join(REPOSITORY, "compose.yaml"), "config");
  assert.equal(text.match(/^ {4}read_only: true/gm)?.length, 3);
});

test(
  "systemd takes the unit, and rates its exposure at most 1.5 of 10",
  needs("systemd-analyze"),
  async () => {
    await using folder = await temporaryFolder();
    const file = join(folder.path, "caucus.service");
    const program = `ExecStart=${REPOSITORY}/packages/cli/bin/caucus.js`;
    await writeFile(
      file,
      textOf("deploy/systemd/caucus.service").replace("ExecStart=caucus", program),
    );
    await run("systemd-analyze", "verify", "--recursive-errors=no", file);
    await run("systemd-analyze", "security", "--offline=true", "--threshold=15", file);
  },
);
