/** Keeps programs of Caucus 0.1.0 working: their calls between nodes travel as those of today. */
import type { ClusterId, Member, MemberKey } from "@caucus/raft";
import type { ForwardedReply, ForwardedWrite } from "./calls/forwarded-write.ts";
import { GrpcNodeCalls } from "./calls/grpc-node-calls.ts";
import type {
  BootstrapPromise,
  Failure,
  Identity,
  JoinReply,
  NodeCallHandler,
  PromiseReply,
} from "./calls/node-calls.ts";
import type { RpcConfig } from "./rpc-config.ts";
import { type RpcServer, type RpcServerOptions, createRpcServer as serve } from "./rpc-server.ts";

/** @deprecated The method of an `AdminRequest` is any string. */
export type AdminMethod =
  | "add-learner"
  | "change-membership"
  | "remove-member"
  | "set-membership-policy"
  | "transfer-leadership"
  | "explain";

interface OldJoin {
  readonly cluster: ClusterId;
  readonly member: Member;
  /** Does not travel: a handler finds 0. */
  readonly startCounter: number;
  readonly lastIndex: number;
  readonly nominated: boolean;
}

interface OldAdminRequest {
  readonly method: AdminMethod;
  readonly body: string;
}

interface OldAdminReply {
  readonly failed: boolean;
  /** JSON of the result, or of the error. */
  readonly body: string;
}

interface OldWriteReply {
  readonly number: number;
  readonly kind: "applied" | "not-appended" | "unknown";
  /** The result, or the reason as text. */
  readonly data: Uint8Array;
  readonly index: number;
  readonly term: number;
}

type OldIdentity = Pick<Identity, "member" | "cluster" | "startCounter" | "lastIndex" | "leader">;

/** @deprecated Use `NodeCallHandler`. */
export interface ClusterHandler {
  identify(): OldIdentity;
  promise(request: BootstrapPromise): Promise<PromiseReply>;
  withdraw(asker: MemberKey, cluster: ClusterId): Promise<void>;
  invite(asker: MemberKey, cluster: ClusterId): Promise<void>;
  join(request: OldJoin): Promise<JoinReply>;
  admin(request: OldAdminRequest): Promise<OldAdminReply>;
  forward(
    write: ForwardedWrite & { readonly number: number },
    reply: (reply: OldWriteReply) => void,
  ): void;
}

/** @deprecated Use `NodeCalls`. */
export type ClusterCalls = Omit<GrpcClusterCalls, "close">;

/** The state level of 0.1.0. */
const STATE_LEVEL = 1;

/** @deprecated Use `GrpcNodeCalls`. */
export class GrpcClusterCalls {
  readonly #calls: GrpcNodeCalls;

  constructor(config?: RpcConfig) {
    this.#calls = new GrpcNodeCalls(config);
  }

  identify(address: string, timeoutMs: number): Promise<OldIdentity> {
    return this.#calls.identify(address, timeoutMs);
  }

  promise(address: string, request: BootstrapPromise, timeoutMs: number): Promise<PromiseReply> {
    return this.#calls.prepareBootstrap(address, request, timeoutMs);
  }

  withdraw(
    address: string,
    asker: MemberKey,
    cluster: ClusterId,
    timeoutMs: number,
  ): Promise<void> {
    return this.#calls.abortBootstrap(address, asker, cluster, timeoutMs);
  }

  invite(address: string, asker: MemberKey, cluster: ClusterId, timeoutMs: number): Promise<void> {
    return this.#calls.commitBootstrap(address, asker, cluster, timeoutMs);
  }

  join(address: string, request: OldJoin, timeoutMs: number): Promise<JoinReply> {
    const { cluster, lastIndex, member, nominated: isDiscovered } = request;
    const join = { cluster, member, lastIndex, isDiscovered, stateLevel: STATE_LEVEL };
    return this.#calls.join(address, join, timeoutMs);
  }

  async admin(
    address: string,
    request: OldAdminRequest,
    timeoutMs: number,
  ): Promise<OldAdminReply> {
    const reply = await this.#calls.admin(
      address,
      { ...request, beginWithinMs: timeoutMs },
      timeoutMs,
    );
    return reply.kind === "done"
      ? { failed: false, body: reply.result }
      : { failed: true, body: JSON.stringify(reply.error) };
  }

  forward(address: string, write: ForwardedWrite, reply: (reply: OldWriteReply) => void): void {
    this.#calls.forward(address, write, (answer) => reply(oldReplyOf(answer)));
  }

  close(): void {
    this.#calls.close();
  }
}

/** Serves `handler`. `cluster` is deprecated in its place. */
export function createRpcServer(
  options:
    | RpcServerOptions
    | (Omit<RpcServerOptions, "handler"> & { readonly cluster: ClusterHandler }),
): RpcServer {
  const handler = "handler" in options ? options.handler : handlerOf(options.cluster);
  options.registry.belongsTo(() => handler.identify());
  return serve({ ...options, handler });
}

function handlerOf(old: ClusterHandler): NodeCallHandler {
  const unknown = { members: [], yieldsTo: undefined, ended: [], origins: [], receipts: {} };
  return {
    identify: () => ({
      ...unknown,
      stateLevel: STATE_LEVEL,
      wallMs: Date.now(),
      ...old.identify(),
    }),
    prepareBootstrap: (request) => old.promise(request),
    abortBootstrap: (asker, cluster) => old.withdraw(asker, cluster),
    commitBootstrap: (asker, cluster) => old.invite(asker, cluster),
    join: (request) => old.join({ ...request, startCounter: 0, nominated: request.isDiscovered }),
    async admin(request) {
      const { body, failed } = await old.admin(request as OldAdminRequest);
      return failed
        ? { kind: "failed", error: failureOf(body) }
        : { kind: "done", result: body, appliedIndex: 0 };
    },
    forward: (write, reply) =>
      old.forward({ ...write, number: 0 }, ({ data, index, kind, term }) => {
        if (kind === "applied") reply({ kind, index, term, result: data });
        else reply({ kind: kind === "unknown" ? kind : "refused", reason: "other" });
      }),
  };
}

function failureOf(body: string): Failure {
  try {
    const { code, message } = JSON.parse(body) as Partial<Failure>;
    if (typeof code === "string" && typeof message === "string") return { code, message };
  } catch {
    // Then the body itself is the message.
  }
  return { code: "internal", message: body };
}

function oldReplyOf(reply: ForwardedReply): OldWriteReply {
  if (reply.kind === "applied") {
    const { index, kind, result, term } = reply;
    return { number: 0, kind, data: result, index, term };
  }
  const kind = reply.kind === "unknown" ? "unknown" : "not-appended";
  const data = new TextEncoder().encode("reason" in reply ? reply.reason : reply.kind);
  return { number: 0, kind, data, index: 0, term: 0 };
}
