/** A real node with its registry in this process, alone in its cluster. */

import { silentLogger } from "@caucus/base";
import { eventually } from "@caucus/base/testing";
import type { ConsulOptions } from "@caucus/consul/options";
import { KNOWN_STATE_LEVEL, type RunningNode, startNode } from "@caucus/node";
import { type Registration, type RunningRegistry, startRegistry } from "@caucus/registry";
import { type Api, createApi } from "./api.ts";

export interface RegistryNode extends AsyncDisposable {
  readonly api: Api;
  readonly running: RunningRegistry;
  readonly port: number;
  readonly node: RunningNode;
}

export async function startRegistryNode(
  consul: ConsulOptions = {},
  stateLevel: number = KNOWN_STATE_LEVEL,
  services: readonly Registration[] = [],
): Promise<RegistryNode> {
  const node = await startNode({
    ...{ label: 1, rpcAddress: "127.0.0.1:1", apiAddress: "127.0.0.1:1", storage: "memory" },
    stateLevel,
    gossip: { listenAddress: "127.0.0.1:0" },
  });
  const { gossip, metrics, service } = node;
  await service.initialize();
  const options = { nodeMeta: [["rack-id", "r1"]], services } as const;
  const running = startRegistry(
    { kind: "member", node },
    gossip as NonNullable<typeof gossip>,
    options,
    silentLogger,
  );
  const api = await createApi({ service, gossip, metrics, registry: running, consul });
  const { port } = await api.server.listen("127.0.0.1", 0);
  const { registry } = running;
  await eventually(
    "the registry",
    () => registry.available("caucus").length > 0 && !registry.isCutOff,
  );
  return {
    api,
    running,
    port,
    node,
    async [Symbol.asyncDispose]() {
      await running.stop();
      await api.server.close();
      await node.stop();
    },
  };
}
