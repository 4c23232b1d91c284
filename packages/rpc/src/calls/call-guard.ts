/** Decides who may call what. On a node without a secret, anybody may call anything. */
import { TLSSocket } from "node:tls";
import { assert, CaucusError } from "@caucus/base";
import type { MemberKey } from "@caucus/raft";
import { identityOf, type NodeSecurity, whyNotMember } from "@caucus/security";
import {
  Server,
  ServerInterceptingCall,
  type ServerInterceptor,
  type ServerOptions,
  type ServiceDefinition,
  type UntypedServiceImplementation,
} from "@grpc/grpc-js";
import { toStatus } from "../grpc/grpc-status.ts";
import type { RpcConnections } from "../limits/rpc-connections.ts";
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
  createServer(
    options: ServerOptions,
    services: readonly (readonly [ServiceDefinition, UntypedServiceImplementation])[],
  ): Server {
    const server = new Server({ ...options, interceptors: [this.#intercept] });
    for (const [service, implementation] of services) {
      for (const { path } of Object.values(service)) {
        assert(path in CALLERS, `${path} does not declare who may call it`);
      }
      server.addService(service, implementation);
    }
    return server;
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

  readonly #intercept: ServerInterceptor = ({ path }, call) => {
    const refusal = this.refusal({ call }, path);
    // A permitted call is not wrapped, so its messages cost nothing extra.
    if (refusal === undefined) return call as ServerInterceptingCall;
    return new ServerInterceptingCall(call, {
      start: (next) => next({ onReceiveMetadata: () => call.sendStatus(toStatus(refusal)) }),
    });
  };
}
