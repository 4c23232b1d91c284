/** Agents that don't gossip. The meta of their nodes says what gossip would tell about them. */
import type { NodeDefinition, Pairs } from "@caucus/kv";

/** Its value is the agent's version and, with a secret, its security mode and the ids of its secrets. */
export const NO_GOSSIP_KEY = "caucus-no-gossip";

export interface AgentFacts {
  readonly version: string;
  readonly securityMode?: "mixed" | "required" | undefined;
  readonly secretIds?: readonly string[] | undefined;
}

const FACTS = /^([\w.+-]+)(?: (mixed|required) ([\da-f,]+))?/;

export function metaOfFacts({ secretIds, securityMode, version }: AgentFacts): Pairs {
  return [[NO_GOSSIP_KEY, securityMode ? `${version} ${securityMode} ${secretIds}` : version]];
}

/** Undefined for a node that gossips. */
export function factsOf({ meta }: Pick<NodeDefinition, "meta">): AgentFacts | undefined {
  const [, version, mode, ids] = FACTS.exec(factsTextOf(meta) ?? "") ?? [];
  if (version === undefined) return undefined;
  return { version, securityMode: mode as AgentFacts["securityMode"], secretIds: ids?.split(",") };
}

export function factsTextOf(meta: Pairs): string | undefined {
  return meta.find(([key]) => key === NO_GOSSIP_KEY)?.[1];
}

export function gossips({ meta }: Pick<NodeDefinition, "meta">): boolean {
  return factsTextOf(meta) === undefined;
}
