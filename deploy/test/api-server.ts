import { generateKeyPairSync, randomUUID } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { eventually, freePorts, startEtcd } from "@caucus/base/testing";
import { run, start } from "@caucus/e2e/testing";

export type Kubectl = (...argv: readonly string[]) => Promise<string>;

/**
 * An API server without nodes: it validates and stores, and runs nothing. `controllerConfig` is the
 * path of a kubeconfig for kube-controller-manager.
 */
export async function withApiServer(
  folder: string,
  body: (kubectl: Kubectl, controllerConfig: string) => Promise<void>,
): Promise<void> {
  const [port] = await freePorts(1);
  const token = randomUUID();
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  await writeFile(join(folder, "key"), privateKey.export({ type: "sec1", format: "pem" }));
  await writeFile(
    join(folder, "tokens"),
    `${token},test,1,system:masters\n${token}-c,system:kube-controller-manager,2,system:masters`,
  );
  const controllerConfig = join(folder, "controller.json");
  const cluster = { server: `https://127.0.0.1:${port}`, "insecure-skip-tls-verify": true };
  await writeFile(
    controllerConfig,
    JSON.stringify({
      clusters: [{ name: "test", cluster }],
      users: [{ name: "test", user: { token: `${token}-c` } }],
      contexts: [{ name: "test", context: { cluster: "test", user: "test" } }],
      "current-context": "test",
    }),
  );
  await using etcd = await startEtcd(folder);
  await using _server = start(
    "kube-apiserver",
    ...[
      `--etcd-servers=http://${etcd.address}`,
      "--bind-address=127.0.0.1",
      `--secure-port=${port}`,
    ],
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
  await body(kubectl, controllerConfig);
}
