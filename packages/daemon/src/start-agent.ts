/** Assembles a node without Raft: its gossip if it has any, and the HTTP server on top. */
import { createAgent } from "@caucus/agent";
import { CaucusError, type Logger } from "@caucus/base";
import { ExitError } from "@caucus/cli-base";
import { createAgentService, startGossip } from "@caucus/node";
import type { NodeWithoutGossip, RunningRegistry } from "@caucus/registry";
import { formatKeyId } from "@caucus/security";
import { defaultTokenOf, startAgentRegistry } from "./agent-registry.ts";
import { openFilesMax } from "./machine/open-files.ts";
import type { AgentSettings, RunningMember } from "./options/settings.ts";
import { startHttp } from "./start-http.ts";
import { firstBeyondLoopback } from "./start-security.ts";

/** Starts the agent; rejects with CaucusError or ExitError. */
export async function startAgent(settings: AgentSettings, logger: Logger): Promise<RunningMember> {
  const { addresses, version } = settings;
  const about = { apiAddress: addresses.publicApi, version };
  const options = { ...settings.gossip, security: settings.http.security, logger };
  const starting = settings.flags.noGossip
    ? undefined
    : startGossip(options, { ...about, raft: undefined });
  const gossip = await starting?.catch((thrown: unknown) => {
    throw gossipFailure(CaucusError.from(thrown));
  });
  const self = gossip?.service ?? (await withoutGossip(settings));
  const agent = createAgent(gossip?.service ?? options.seeds ?? [], options.security, logger);
  let registry: RunningRegistry | undefined;
  try {
    const consul = { ...settings.http.consul, defaultToken: defaultTokenOf(settings) };
    registry = startAgentRegistry(settings, agent, self, logger);
    // The server of `gossip-kv` prints this line.
    if (gossip) logger.info(`Chitchat API server starting on ${addresses.api}`);
    const http = await startHttp({
      ...settings.http,
      consul,
      addresses,
      dns: settings.dns,
      node: undefined,
      filesMax: openFilesMax(),
      service: createAgentService({ ...about, ...(gossip && { gossip: gossip.service }) }),
      gossip: gossip?.service,
      agent,
      registry,
      logger,
    });
    return {
      // Nothing in an agent can fail permanently.
      failed: new Promise<never>(() => {}),
      progress: undefined,
      async stop(): Promise<void> {
        await registry?.stop();
        await gossip?.leave();
        await http.close();
      },
    };
  } catch (thrown) {
    await registry?.stop();
    agent.pool.close();
    await gossip?.leave();
    throw thrown;
  }
}

async function withoutGossip({
  addresses,
  gossip,
  http: { security },
  registry,
  version,
}: AgentSettings): Promise<NodeWithoutGossip> {
  const address = addresses.publicApi;
  if (security !== undefined && registry?.tokenFile === undefined)
    throw new CaucusError(
      "invalid_argument",
      "with a secret, --no-gossip needs --agent-token-file",
    );
  // Every machine would otherwise register its services at 127.0.0.1, and have the same default name.
  if (!(await firstBeyondLoopback([address])) && (await firstBeyondLoopback(gossip.seeds ?? []))) {
    const message = `--no-gossip needs --public-addr with the address of this machine, because others can't reach its services at ${address}`;
    throw new CaucusError("invalid_argument", message);
  }
  return {
    name: gossip.nodeName,
    address,
    facts: () => ({
      version,
      securityMode: security?.mode,
      secretIds: security?.ring.map(({ keyId }) => formatKeyId(keyId)),
    }),
  };
}

function gossipFailure(error: CaucusError): Error {
  return error.code === "unavailable" ? new ExitError("addressInUse", error.message, error) : error;
}
