/** H106: any client can call the route for agents' commands, and so pass by the agent that judges its checks. */
import { AGENT_TOKEN_HEADER, rightsOf } from "@caucus/node/internal";
import type { RegistryCommand } from "@caucus/registry";
import { probingNodeOf } from "@caucus/registry/internal";
import { Call } from "@caucus/server";
import { registryOf } from "@caucus/server/internal/http";
import type { FastifyRequest } from "fastify";
import { callOf } from "../../auth/calls.ts";
import type { RouteContext } from "../../route-context.ts";

/** These agents don't send their token with a command. */
const OLDER_VERSION = /^0\.[0-5]\./;

/** Rejects if a token of Consul makes a node run a check, with neither an agent nor the right to that node. */
export async function judgeRemoteChecks(
  request: FastifyRequest,
  command: RegistryCommand,
  { config, server }: RouteContext,
): Promise<void> {
  const node = probingNodeOf(command);
  if (node === undefined || rightsOf(request.caller).principal?.kind !== "acl") return;
  const bearer = String(request.headers[AGENT_TOKEN_HEADER] ?? "");
  const ofAgent = new Call({ ...callOf(request).arrival, bearer });
  if ((await server.hasRight(ofAgent, "registry:node")) || isOlderAgent(config, node)) return;
  await request.caller.require([
    { kind: "any", acl: [{ resource: "node", access: "write", node }] },
  ]);
}

function isOlderAgent(config: RouteContext["config"], node: string): boolean {
  const { gossipName } = registryOf(config).registry.catalog().node(node) ?? {};
  return (config.gossip?.members() ?? []).some(
    ({ id, isLive, label, version = "" }) =>
      id.node_id === gossipName && isLive && label === undefined && OLDER_VERSION.test(version),
  );
}
