import { freePorts } from "@caucus/base/testing";
import { type ProcessCluster, type ProcessClusterOptions, withCluster } from "@caucus/cli/testing";

/** Runs `body` with three nodes, and the addresses at which they serve the etcd API. */
export async function withEtcdApi(
  options: ProcessClusterOptions,
  body: (cluster: ProcessCluster, addresses: readonly string[]) => Promise<void>,
): Promise<void> {
  const addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const formedBy = (all: readonly string[], place: number): string[] => [
    ...["--join", all.join(), "--etcd-addr", `${addresses[place]}`],
  ];
  await withCluster({ ...options, ports: "shared", formedBy }, (cluster) =>
    body(cluster, addresses),
  );
}

/** Stops and starts each node in turn, as an upgrade does. `meanwhile` runs while one is away. */
export async function restartInTurn(
  cluster: ProcessCluster,
  meanwhile: () => Promise<unknown>,
): Promise<void> {
  for (const node of cluster.nodes) {
    await node.kill("SIGTERM");
    await meanwhile();
    await node.start();
    await cluster.ready();
    await meanwhile();
  }
}
