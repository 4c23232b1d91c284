/** The service registry of a node without Raft. */

import { type Agent, RegistryLink } from "@caucus/agent";
import { CaucusError, type Logger } from "@caucus/base";
import { readFailureText, readTextFile } from "@caucus/cli-base";
import type { GossipService } from "@caucus/node";
import { type NodeWithoutGossip, type RunningRegistry, startRegistryOf } from "@caucus/registry";
import { withConsulDirectory } from "./consul-directory.ts";
import { asksForRegistry } from "./options/registry-schema.ts";
import type { AgentSettings } from "./options/settings.ts";

const READ_AGAIN_MS = 5_000;

/** Undefined for a secured agent without a token. Throws CaucusError `invalid_argument`. */
export function startAgentRegistry(
  all: AgentSettings,
  agent: Agent,
  self: GossipService | NodeWithoutGossip,
  logger: Logger,
): RunningRegistry | undefined {
  const [{ security }, settings] = [all.http, all.registry];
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
  const token =
    tokenFile === undefined ? (): undefined => undefined : tokenIn("--agent-token-file", tokenFile);
  const link = new RegistryLink(agent, token);
  const isSecured = security !== undefined;
  return withConsulDirectory(all, logger, (more) =>
    startRegistryOf(self, { kind: "agent", link, isSecured }, { ...options, ...more }, logger),
  );
}

/** H189. Throws CaucusError `invalid_argument`. */
export function defaultTokenOf({ http, registry }: AgentSettings): (() => string) | undefined {
  const { defaultTokenFile: path, tokenFile } = registry ?? {};
  const flag = "--consul-default-token-file";
  if (path === undefined) return undefined;
  if (http.security === undefined || tokenFile === undefined)
    throw new CaucusError("invalid_argument", `${flag} needs --secret-file and --agent-token-file`);
  const own = tokenIn("--agent-token-file", tokenFile);
  return tokenIn(flag, path, (token) =>
    token === own() ? "it must not hold the agent's own token" : undefined,
  );
}

/** The last good token stays while the file is being replaced. */
export function tokenIn(
  flag: string,
  path: string,
  problemOf?: (token: string) => string | undefined,
): () => string {
  const read = (): string => readToken(flag, path, problemOf);
  let [token, readMs] = [read(), performance.now()];
  return () => {
    if (performance.now() - readMs < READ_AGAIN_MS) return token;
    readMs = performance.now();
    try {
      token = read();
    } catch {
      // If the old one has ended, the members say so.
    }
    return token;
  };
}

function readToken(
  flag: string,
  path: string,
  problemOf?: (token: string) => string | undefined,
): string {
  try {
    const token = readTextFile(path).trim();
    const problem = /^[\w.~+/-]+=*$/.test(token)
      ? problemOf?.(token)
      : "it must hold one token, and nothing else";
    if (problem === undefined) return token;
    throw new Error(problem);
  } catch (thrown) {
    throw new CaucusError("invalid_argument", `${flag} ${path}: ${readFailureText(thrown)}`);
  }
}
