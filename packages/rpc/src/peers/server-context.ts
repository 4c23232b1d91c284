import type { Logger } from "@caucus/base";
import type { Member, MemberKey, PeerHandler } from "@caucus/raft";
import type { CallGuard } from "../calls/call-guard.ts";
import type { Identity, NodeCalls } from "../calls/node-calls.ts";
import type { RpcConnections } from "../limits/rpc-connections.ts";
import type { PeerRegistry } from "../receipts/peer-registry.ts";
import type { RpcConfig } from "../rpc-config.ts";

/** Shared by the services of one server. */
export interface ServerContext {
  readonly config: RpcConfig;
  readonly registry: PeerRegistry;
  readonly logger: Logger;
  readonly guard: Pick<CallGuard, "refusal">;
  readonly calls: Pick<NodeCalls, "identify">;
  readonly connections: Pick<RpcConnections, "addressOf" | "welcome">;
  /** The current identity of this node. */
  identify(): Identity;
  /** A member of another cluster has dialled this address, and was refused. */
  mistakenFor(expectedKey: MemberKey, caller: Member): void;
  /** Undefined unless the node runs Raft. */
  peerHandler(): ServedPeer | undefined;
}

/** A handler need not care about what was refused. */
export type ServedPeer = Omit<PeerHandler, "refused"> & Partial<Pick<PeerHandler, "refused">>;
