/** Decides who may call what. On a node without a secret, anybody may call anything. */
import { TLSSocket } from "node:tls";
import { assert, CaucusError } from "@caucus/base";
import type { MemberKey } from "@caucus/raft";
import { identityOf, type NodeSecurity, whyNotMember } from "@caucus/security";
import { GrpcServer, type Route } from "../grpc/grpc-server.ts";
import type { RpcConnections } from "../limits/rpc-connections.ts";
import type { RpcConfig } from "../rpc-config.ts";
import type { CallerProof } from "./node-calls.ts";

/** T29: who may call each method. So far, none is for anybody but members. */
const CALLERS: Readonly<Record<string, "members">> = {
  "/caucus.v1.Peer/Messages": "members",
  "/caucus.v1.Peer/Snapshot": "members",
  "/caucus.v1.Cluster/Identify": "members",
  "/caucus.v1.Cluster/Promise": "members",
  "/caucus.v1.Cluster/Withdraw": "members",
  "/caucus.v1.Cluster/Invite": "members",
  "/caucus.v1.Cluster/Join": "members",
  "/caucus.v1.Cluster/Admin": "members",
  "/caucus.v1.Cluster/Forward": "members",
};

export class CallGuard {
  readonly #security: NodeSecurity | undefined;
  readonly #connections: Pick<RpcConnections, "of">;

  constructor(security: NodeSecurity | undefined, connections: Pick<RpcConnections, "of">) {
    this.#security = security;
    this.#connections = connections;
  }

  /** A server that checks the caller of every method before it decodes any message. */
  createServer(config: RpcConfig, routes: readonly Route[]): GrpcServer {
    for (const { path } of routes) {
      assert(path in CALLERS, `${path} does not declare who may call it`);
    }
    return new GrpcServer(config, routes, (arrival, path) => this.refusal(arrival, path));
  }

  proofOf(call: object): CallerProof {
    return identityOf(this.#connections.of(call) ?? {}).kind === "member" ? "proved" : "unproved";
  }

  /**
   * T30: the error for a caller that is not a member, or not the member with `key`, in whose name it
   * speaks. Counts and logs the refusal. `what` names the call.
   */
  refusal(call: object, what: string, key?: MemberKey): CaucusError | undefined {
    const security = this.#security;
    if (security === undefined) return undefined;
    const socket = this.#connections.of(call);
    if (socket === undefined) return new CaucusError("unavailable", "the connection is closed");
    if (security.mode === "mixed" && !(socket instanceof TLSSocket)) return undefined;
    const identity = identityOf(socket);
    const why = whyNotMember(identity, key);
    if (why === undefined) return undefined;
    const message = `${what} is not allowed: ${why.message}`;
    security.refusedPeers.note("caller", socket.remoteAddress ?? "", { ...why, message });
    return new CaucusError(
      identity.kind === "none" ? "unauthenticated" : "permission_denied",
      message,
    );
  }
}
