import { CaucusError } from "@caucus/base";
import type { ClusterId, MemberKey } from "@caucus/raft";
import { type NodeSecurity, type TlsIdentity, whyNotMember } from "@caucus/security";
import { limitConnecting, probe } from "../grpc/connect-limit.ts";
import { Connection } from "../grpc/connection.ts";
import type { DialContext } from "../grpc/dial.ts";
import { Reach } from "../grpc/reach.ts";
import type { MethodDefinition } from "../messages/method-definition.ts";
import { nodeCallService } from "../messages/service-definitions.ts";
import { RPC_DEFAULTS, type RpcConfig } from "../rpc-config.ts";
import { ForwardLink } from "./forward-link.ts";
import type { ForwardedReply, ForwardedWrite } from "./forwarded-write.ts";
import { type CallConnection, IdleConnections } from "./idle-connections.ts";
import {
  fromAdminReplyMessage,
  fromIdentityMessage,
  fromJoinReplyMessage,
  fromPromiseReplyMessage,
} from "./node-call-wire.ts";
import type {
  AdminReply,
  AdminRequest,
  BootstrapPromise,
  Identity,
  JoinReply,
  JoinRequest,
  NodeCalls,
  PromiseReply,
} from "./node-calls.ts";

/**
 * Limit on open forward streams. Leaders change, so an idle stream, or else the oldest
 * one, is closed to make room.
 */
const FORWARD_LINKS_MAX = 8;

/**
 * {@link NodeCalls} over gRPC. A connection carries one unary call at a time and ends with the first
 * that fails, so a failed call can't affect another one. The timeout of a call is meant for a near
 * address: a far one gets its allowance on top.
 */
export class GrpcNodeCalls implements NodeCalls {
  readonly #context: DialContext;
  readonly #forwards: Map<string, ForwardLink> = new Map();
  /** Streams from before the node's secrets changed, which still wait for answers. */
  readonly #retiring: Set<ForwardLink> = new Set();
  readonly #stopFollowing: (() => void) | undefined;
  readonly #clients: Set<Connection> = new Set();
  #idle: IdleConnections = new IdleConnections();
  #isClosed: boolean = false;

  constructor(
    config: RpcConfig = RPC_DEFAULTS,
    security?: NodeSecurity,
    reach: Reach = new Reach(),
  ) {
    this.#context = { config, reach, security };
    this.#stopFollowing = security?.onChange(() => this.#retireConnections());
  }

  async identify(address: string, timeoutMs: number): Promise<Identity> {
    let proved: TlsIdentity | undefined;
    const reply = await this.#call(nodeCallService.Identify, address, {}, timeoutMs, (callee) => {
      proved = callee;
    });
    const identity = fromIdentityMessage(reply);
    const refusal = proved && whyNotMember(proved, identity.member.key);
    if (refusal === undefined) return identity;
    this.#context.security?.refusedPeers.note("callee", address, refusal);
    throw new CaucusError("unavailable", `${address} is refused: ${refusal.message}`);
  }

  async prepareBootstrap(
    address: string,
    request: BootstrapPromise,
    timeoutMs: number,
  ): Promise<PromiseReply> {
    const reply = await this.#call(nodeCallService.Promise, address, request, timeoutMs);
    return fromPromiseReplyMessage(reply);
  }

  async abortBootstrap(
    address: string,
    asker: MemberKey,
    cluster: ClusterId,
    timeoutMs: number,
  ): Promise<void> {
    await this.#call(nodeCallService.Withdraw, address, { asker, cluster }, timeoutMs);
  }

  async commitBootstrap(
    address: string,
    asker: MemberKey,
    cluster: ClusterId,
    timeoutMs: number,
  ): Promise<void> {
    await this.#call(nodeCallService.Invite, address, { asker, cluster }, timeoutMs);
  }

  async join(address: string, request: JoinRequest, timeoutMs: number): Promise<JoinReply> {
    return fromJoinReplyMessage(
      await this.#call(
        nodeCallService.Join,
        address,
        { ...request, placement: request.placement ?? null, release: request.release ?? "" },
        timeoutMs,
      ),
    );
  }

  async admin(address: string, request: AdminRequest, timeoutMs: number): Promise<AdminReply> {
    if (request.isStreamed && !this.#isClosed)
      return await this.#renew(address, request, timeoutMs);
    const message = { ...request, beginWithinMs: Math.ceil(request.beginWithinMs) };
    const reply = await this.#call(nodeCallService.Admin, address, message, timeoutMs);
    return fromAdminReplyMessage(reply);
  }

  forward(address: string, write: ForwardedWrite, reply: (reply: ForwardedReply) => void): void {
    if (this.#isClosed) setImmediate(() => reply({ kind: "refused", reason: "unreachable" }));
    else this.#forwardTo(address).forward(write, reply);
  }

  /** Closes all connections. Pending calls fail, and pending forwarded writes are answered. */
  close(): void {
    this.#isClosed = true;
    this.#stopFollowing?.();
    for (const link of [...this.#forwards.values(), ...this.#retiring]) link.close();
    this.#forwards.clear();
    this.#context.reach.stopProbes();
    this.#idle.close();
    for (const client of this.#clients) client.close();
  }

  /** T32: further calls and writes take new connections, and none in flight loses its answer. */
  #retireConnections(): void {
    this.#idle.close();
    this.#idle = new IdleConnections();
    for (const link of this.#forwards.values()) {
      this.#retiring.add(link);
      link.retire(() => this.#retiring.delete(link));
    }
    this.#forwards.clear();
  }

  /** Renewals have a stream of their own, so that they never wait behind large writes. */
  async #renew(address: string, { body }: AdminRequest, timeoutMs: number): Promise<AdminReply> {
    const link = this.#forwardTo(address, `renewals to ${address}`);
    const write = { data: Buffer.from(body), isRenewal: true, timeoutMs };
    const reply = await new Promise<ForwardedReply>((resolve) => link.forward(write, resolve));
    if (reply.kind !== "applied")
      throw new CaucusError("unavailable", `the leader at ${address} has not answered a renewal`);
    return fromAdminReplyMessage(
      nodeCallService.Admin.responseDeserialize(Buffer.from(reply.result)),
    );
  }

  #forwardTo(address: string, name: string = address): ForwardLink {
    const known = this.#forwards.get(name);
    if (known !== undefined) return known;
    if (this.#forwards.size >= FORWARD_LINKS_MAX) this.#closeOldestForward();
    const link = new ForwardLink(address, this.#context);
    this.#forwards.set(name, link);
    return link;
  }

  #closeOldestForward(): void {
    const idle = [...this.#forwards].find(([, link]) => link.pending === 0);
    const [name, link] = idle ?? [...this.#forwards][0] ?? [];
    if (name !== undefined) this.#forwards.delete(name);
    link?.close();
  }

  #dial(address: string): CallConnection {
    const proved = (callee: TlsIdentity): void => {
      connection.callee = callee;
    };
    const connection: CallConnection = {
      client: new Connection({ address, proved }, this.#context),
      dialedMs: performance.now(),
    };
    return connection;
  }

  #call<Request, Reply>(
    method: MethodDefinition<Request, Reply>,
    address: string,
    request: Request,
    timeoutMs: number,
    answeredBy: (callee: TlsIdentity | undefined) => void = () => {},
  ): Promise<Reply> {
    if (this.#isClosed) {
      const message = `this node is stopping and no longer calls ${address}`;
      return Promise.reject(new CaucusError("unavailable", message));
    }
    const idle = this.#idle;
    const kept = idle.take(address);
    const connection = kept ?? this.#dial(address);
    const { client } = connection;
    this.#clients.add(client);
    const { reach } = this.#context;
    const missed = (): void => {
      if (!this.#isClosed) probe(address, this.#context);
    };
    return new Promise((resolve, reject) => {
      client.unary(method, request, timeoutMs + reach.allowanceMs(address), (error, reply) => {
        liftLimit();
        this.#clients.delete(client);
        if (reply !== undefined) {
          // Other methods may take their time.
          if (kept === undefined && method.path === nodeCallService.Identify.path)
            client.answered();
          idle.release(address, connection, reach.allowanceMs(address));
          answeredBy(connection.callee);
          resolve(reply);
          return;
        }
        if (error?.code === "timeout") missed();
        client.close();
        reject(error);
      });
      // A reply may take long, but connecting does not. So give up early on an address that can't
      // be reached: the caller may have others to try.
      const liftLimit = limitConnecting(address, this.#context, (why) => {
        if (client.hasConnected) return;
        missed();
        client.close(new CaucusError("unavailable", why));
      });
    });
  }
}
