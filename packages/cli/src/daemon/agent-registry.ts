/** The service registry of a node without Raft. */

import { type Agent, RegistryLink } from "@caucus/agent/internal";
import { CaucusError, type Logger } from "@caucus/base";
import type { GossipService } from "@caucus/node";
import { type RunningRegistry, startRegistry } from "@caucus/registry";
import { readFailureText, readTextFile } from "../framework/text-file.ts";
import { asksForRegistry } from "../options/registry-schema.ts";
import type { AgentSettings } from "../options/settings.ts";

const READ_AGAIN_MS = 5_000;

/** Undefined for a secured agent without a token. Throws CaucusError `invalid_argument`. */
export function startAgentRegistry(
  { http: { security }, registry: settings }: AgentSettings,
  agent: Agent,
  gossip: GossipService,
  logger: Logger,
): RunningRegistry | undefined {
  if (settings === undefined) return undefined;
  const { tokenFile, ...options } = settings;
  if (security === undefined && tokenFile !== undefined) {
    throw new CaucusError(
      "invalid_argument",
      "--agent-token-file needs a secret: add --secret-file FILE",
    );
  }
  if (security !== undefined && tokenFile === undefined) {
    if (!asksForRegistry(options)) return undefined;
    const message =
      "with a secret, an agent's services and options of the registry need --agent-token-file";
    throw new CaucusError("invalid_argument", message);
  }
  const token = tokenFile === undefined ? (): undefined => undefined : tokenIn(tokenFile);
  const link = new RegistryLink(agent, token);
  const isSecured = security !== undefined;
  return startRegistry({ kind: "agent", link, isSecured }, gossip, options, logger);
}

/** The last good token stays while the file is being replaced. */
function tokenIn(path: string): () => string {
  let [token, readMs] = [readToken(path), performance.now()];
  return () => {
    if (performance.now() - readMs < READ_AGAIN_MS) return token;
    readMs = performance.now();
    try {
      token = readToken(path);
    } catch {
      // If the old one has ended, the members say so.
    }
    return token;
  };
}

function readToken(path: string): string {
  try {
    const token = readTextFile(path).trim();
    if (/^[\w.~+/-]+=*$/.test(token)) return token;
    throw new Error("it must hold one token, and nothing else");
  } catch (thrown) {
    throw new CaucusError(
      "invalid_argument",
      `--agent-token-file ${path}: ${readFailureText(thrown)}`,
    );
  }
}
