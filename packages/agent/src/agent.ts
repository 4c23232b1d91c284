import { type Logger, silentLogger } from "@caucus/base";
import type { NodeSecurity } from "@caucus/security";
import { Forwarder } from "./forwarding/forwarder.ts";
import { MemberCalls } from "./members/member-calls.ts";
import { type MemberGossip, MemberPool } from "./members/member-pool.ts";
import { Rights } from "./rights.ts";

/** The parts of a node without Raft. They share the pool, whose `close` ends them all. */
export interface Agent {
  readonly pool: MemberPool;
  readonly calls: MemberCalls;
  readonly rights: Rights;
  readonly forwarder: Forwarder;
}

/** An internal option of `createHttpServer`: the agent that it uses and closes. Default a new one. */
export interface AgentOption {
  readonly agent?: Agent;
}

export function createAgent(
  gossip: MemberGossip,
  security: NodeSecurity | undefined,
  logger: Logger = silentLogger,
): Agent {
  const pool = new MemberPool(gossip, security, logger);
  const calls = new MemberCalls(pool);
  return { pool, calls, rights: new Rights(calls, security), forwarder: new Forwarder(pool) };
}
