/** Members that serve the etcd API, plain or with TLS, and what their clients need to reach them. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { freePorts } from "@caucus/base/testing";
import { ProcessCluster, runCommand } from "@caucus/cli/testing";
import { createSecret, rootCredentials } from "@caucus/security";
import { certificateFor } from "@caucus/security/testing";

export interface EtcdPort {
  readonly cluster: ProcessCluster;
  /** `host:port` of each member. */
  readonly addresses: readonly string[];
  readonly scheme: "http" | "https";
  readonly tls?: {
    /** The paths of the CA, and of root's certificate and key. */
    readonly ca: string;
    readonly cert: string;
    readonly key: string;
    /** The path of a certificate for `localhost`, followed by its key. */
    readonly server: string;
    readonly token: string;
  };
}

export async function startEtcdPort(
  size: number,
  usesTls: boolean,
  flagsOf: (at: number) => string[] = () => [],
): Promise<EtcdPort> {
  const addresses = (await freePorts(size)).map((port) => `127.0.0.1:${port}`);
  const secret = createSecret();
  const cluster = await ProcessCluster.start({
    size,
    ports: "shared",
    formedBy: (all, at) => [
      `--etcd-addr=${addresses[at]}`,
      size === 1 ? "--bootstrap" : `--join=${all.join()}`,
      ...flagsOf(at),
    ],
    ...(usesTls && { secret, flags: ["--etcd-open-member-list"] }),
  });
  if (!usesTls) return { cluster, addresses, scheme: "http" };
  const write = (name: string, text: string): string => {
    const path = join(dirname(cluster.secretFile), name);
    writeFileSync(path, text);
    return path;
  };
  const root = await rootCredentials([secret]);
  const server = await certificateFor(secret, "localhost");
  const { code, err, out } = await runCommand([
    ...["auth", "token", "create", "app", "--roles=admin", `--secret-file=${cluster.secretFile}`],
    `--endpoint=${cluster.node(1).apiAddress}`,
  ]);
  assert.equal(code, 0, err);
  const tls = {
    ca: write("ca.pem", root.ca),
    cert: write("root.pem", root.cert),
    key: write("root.pem.key", root.key),
    server: write("server.pem", `${server.cert}\n${server.key}`),
    token: out.trim(),
  };
  return { cluster, addresses, scheme: "https", tls };
}

/** The flags with which etcdctl is root, and waits long enough for a busy machine. */
export function etcdctlFlags({ tls }: EtcdPort): string[] {
  const asRoot = tls ? [`--cacert=${tls.ca}`, `--cert=${tls.cert}`, `--key=${tls.key}`] : [];
  return ["--dial-timeout=20s", "--command-timeout=20s", ...asRoot];
}
