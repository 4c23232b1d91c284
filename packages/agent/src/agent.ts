import { type Logger, silentLogger } from "@caucus/base";
import type { NodeSecurity } from "@caucus/security";
import { Forwarder } from "./forwarding/forwarder.ts";
import { GossipedMembers, type MemberGossip } from "./members/gossiped-members.ts";
import { ListedMembers } from "./members/listed-members.ts";
import { MemberCalls } from "./members/member-calls.ts";
import { MemberPool } from "./members/member-pool.ts";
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

/** An agent that doesn't gossip is given the HTTP addresses of some members instead. */
export function createAgent(
  from: MemberGossip | readonly string[],
  security: NodeSecurity | undefined,
  logger: Logger = silentLogger,
): Agent {
  const source =
    "members" in from ? new GossipedMembers(from, logger) : new ListedMembers(from, logger);
  const pool = new MemberPool(source, security, logger);
  const calls = new MemberCalls(pool);
  return { pool, calls, rights: new Rights(calls, security), forwarder: new Forwarder(pool) };
}
