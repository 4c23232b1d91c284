/** Assembles a node without Raft: its gossip, and the HTTP server on top. */
import { createAgent } from "@caucus/agent/internal";
import { CaucusError, type Logger } from "@caucus/base";
import { createAgentService, startGossip } from "@caucus/node";
import type { RunningRegistry } from "@caucus/registry";
import { ExitError } from "../framework/command/exit-codes.ts";
import type { AgentSettings, RunningMember } from "../options/settings.ts";
import { defaultTokenOf, startAgentRegistry } from "./agent-registry.ts";
import { openFilesMax } from "./open-files.ts";
import { startHttp } from "./start-http.ts";

/** Starts the agent; rejects with CaucusError or ExitError. */
export async function startAgent(settings: AgentSettings, logger: Logger): Promise<RunningMember> {
  const { addresses, version } = settings;
  const about = { apiAddress: addresses.publicApi, version };
  const options = { ...settings.gossip, security: settings.http.security, logger };
  const gossip = await startGossip(options, { ...about, raft: undefined }).catch(
    (thrown: unknown) => {
      throw gossipFailure(CaucusError.from(thrown));
    },
  );
  const agent = createAgent(gossip.service, options.security, logger);
  let registry: RunningRegistry | undefined;
  try {
    const consul = { ...settings.http.consul, defaultToken: defaultTokenOf(settings) };
    registry = startAgentRegistry(settings, agent, gossip.service, logger);
    // The server of `gossip-kv` prints this line.
    logger.info(`Chitchat API server starting on ${addresses.api}`);
    const http = await startHttp({
      ...settings.http,
      consul,
      api: addresses.api,
      dns: settings.dns && { ...settings.dns, address: addresses.dns ?? "" },
      node: undefined,
      filesMax: openFilesMax(),
      service: createAgentService({ ...about, gossip: gossip.service }),
      gossip: gossip.service,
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
        await gossip.leave();
        await http.close();
      },
    };
  } catch (thrown) {
    await registry?.stop();
    agent.pool.close();
    await gossip.leave();
    throw thrown;
  }
}

function gossipFailure(error: CaucusError): Error {
  return error.code === "unavailable" ? new ExitError("addressInUse", error.message, error) : error;
}
