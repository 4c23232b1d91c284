/** Keeps programs of earlier releases working. */
import { type Agent, createAgent, RegistryLink as LinkOfAgent } from "@caucus/agent/internal";
import { defaultsOf } from "@caucus/base";
import type { GossipService } from "@caucus/node";
import type { NodeSecurity } from "@caucus/security";
import { DIALECTS, type DialectName, HTTP_OPTIONS, type HttpLimits } from "./defaults.ts";

export { DIALECTS, type DialectName } from "./defaults.ts";

/** @deprecated Use `HTTP_OPTIONS` of `@caucus/http/defaults`. */
export const HTTP_DEFAULTS: HttpLimits & {
  readonly corsOrigins: readonly string[];
  readonly dialects: readonly DialectName[];
  readonly forwardWrites: boolean;
  readonly listenOption: string;
} = {
  ...defaultsOf(HTTP_OPTIONS),
  corsOrigins: [],
  dialects: DIALECTS,
  forwardWrites: true,
  listenOption: "--listen",
};

/** The link of Caucus 0.3.0, which has a pool of members to itself. `token` returns the agent's own. */
export class RegistryLink extends LinkOfAgent {
  readonly #pool: Agent["pool"];

  constructor(
    gossip: Pick<GossipService, "members" | "seedCluster">,
    security: NodeSecurity | undefined,
    token: () => string | undefined,
  ) {
    const agent = createAgent(gossip, security);
    super(agent, token);
    this.#pool = agent.pool;
  }

  override close(): void {
    super.close();
    this.#pool.close();
  }
}
