/** Passes requests on from a node without Raft to a member of the cluster. */
import type { IncomingMessage } from "node:http";
import { type Duplex, PassThrough } from "node:stream";
import { CaucusError, type CaucusErrorOptions, formatAddress } from "@caucus/base";
import type { GossipService, Right } from "@caucus/node";
import { hasBody } from "@caucus/server/internal/http";
import type { FastifyReply, FastifyRequest } from "fastify";
import { isRead } from "../hooks/answers.ts";
import type { HttpServerConfig } from "../options.ts";
import { CLOSE_CODES } from "../websockets/accept-websockets.ts";
import { askMember } from "./ask-member.ts";
import {
  answeredHeaders,
  foreignCluster,
  forwardedHeaders,
  isForwarded,
  UPGRADE_HEADERS,
} from "./forwarded-headers.ts";
import { MemberPool, type PooledMember } from "./member-pool.ts";
import { type SendOutcome, sendToMember } from "./send-to-member.ts";
import { SocketTunnel } from "./socket-tunnel.ts";

/** How many members are tried for one request. */
const TRIES_MAX = 3;

/**
 * H80, H81: a request goes to one member of the cluster of the seeds, and to another one only if
 * the first has certainly not executed it, or if it only reads.
 */
export class Forwarder {
  readonly #config: HttpServerConfig;
  readonly #pool: MemberPool;
  /** Ends each open answer of `/api/watch`, and each WebSocket. */
  readonly #streams = new Set<() => void>();
  #isStopping = false;

  constructor(gossip: Pick<GossipService, "members" | "seedCluster">, config: HttpServerConfig) {
    this.#config = config;
    this.#pool = new MemberPool(gossip, config.security);
  }

  /** What this node can do with requests now, as a sentence for `/readyz`. */
  describe(): string {
    const { summary } = this.#pool;
    return this.#pool.members().length === 0
      ? `requests for the cluster fail for now: ${summary}`
      : `requests for the cluster are passed on: ${summary}`;
  }

  /**
   * Resolves once the answer has begun, or the WebSocket; rejects with CaucusError if no member
   * answers.
   */
  async forward(request: FastifyRequest, reply: FastifyReply): Promise<void> {
    if (isForwarded(request.headers)) throw notTwice(request);
    const { cluster } = this.#pool;
    const headers = {
      ...forwardedHeaders(request.headers, cluster),
      ...(request.ws ? UPGRADE_HEADERS : {}),
    };
    const client = { raw: request.raw, response: reply.raw };
    const failures: string[] = [];
    for (const member of this.#pool.members().slice(0, TRIES_MAX)) {
      const outcome = await sendToMember(member, client, headers);
      if (outcome.kind === "answered") {
        const { answer } = outcome;
        const foreign =
          answer.statusCode === 409 ? foreignCluster(answer.headers, cluster) : undefined;
        if (foreign === undefined) {
          this.#answer(request, reply, member, answer);
          return;
        }
        answer.destroy();
        failures.push(this.#failed(member, `a node of cluster ${foreign} has its address`));
        if (hasBody(request)) break;
        continue;
      }
      if (outcome.kind === "upgraded") {
        this.#join(request, reply, outcome);
        return;
      }
      const failure = this.#failed(member, outcome.reason);
      const isSafe = outcome.kind === "unreachable" || (isRead(request) && !hasBody(request));
      if (!isSafe || reply.raw.destroyed) throw lost(request, this.#shown(failure));
      failures.push(failure);
    }
    throw this.#noMember(failures, outcomeOf(request, "not_applied"));
  }

  /**
   * H131: resolves with undefined if a member says that the holder of `bearer` has the right. Otherwise
   * with its refusal, or with `unavailable` if no member has decided.
   */
  async objection(bearer: string | undefined, right: Right): Promise<CaucusError | undefined> {
    const shown = bearer === undefined ? {} : { authorization: `Bearer ${bearer}` };
    const headers = forwardedHeaders(shown, this.#pool.cluster);
    const failures: string[] = [];
    for (const member of this.#pool.members().slice(0, TRIES_MAX)) {
      try {
        return await askMember(member, headers, right);
      } catch (thrown) {
        if (this.#isStopping) break;
        failures.push(this.#failed(member, CaucusError.from(thrown).message));
      }
    }
    return this.#noMember(failures, { outcome: "not_applied" });
  }

  /**
   * Ends all watches and WebSockets, because the server stops. Their clients then come back, or go
   * elsewhere.
   */
  endStreams(): void {
    this.#isStopping = true;
    for (const end of this.#streams) end();
  }

  /** Cuts all connections to members. */
  close(): void {
    this.#pool.close();
  }

  /** Returns the failure in words. */
  #failed(member: PooledMember, reason: string): string {
    const failure = `${nameOf(member)}: ${reason}`;
    if (this.#pool.avoid(member)) this.#config.logger.info(`no answer from ${failure}`);
    return failure;
  }

  /** Without a member, nobody has checked the client, so a secured node tells it no names or addresses. */
  #shown(why: string): string {
    return this.#config.security === undefined ? why : "see the log of this node";
  }

  #noMember(failures: readonly string[], options: CaucusErrorOptions): CaucusError {
    const unseen =
      this.#config.security === undefined
        ? this.#pool.summary
        : "gossip shows none of the cluster of its seeds; check its seeds and its secret";
    const why = failures.length === 0 ? unseen : this.#shown(failures.join("; "));
    const message = `no member of the cluster can be reached from this node, which only takes part in gossip: ${why}`;
    return new CaucusError("unavailable", message, {
      ...options,
      retryAfterSeconds: 1,
      reason: "no_member",
    });
  }

  #answer(
    request: FastifyRequest,
    reply: FastifyReply,
    member: PooledMember,
    answer: IncomingMessage,
  ): void {
    const { headers } = answer;
    const status = Number(answer.statusCode);
    // A member that can't serve a watch answers it with 200 (H52), but may say when to come back.
    if (status >= 500 || headers["retry-after"] !== undefined) this.#pool.avoid(member);
    const body = new PassThrough();
    answer.once("error", ({ message }) => {
      // Sent only if the client has not got anything yet. Otherwise its connection is cut, so that
      // it does not mistake a part for the whole.
      body.destroy(lost(request, this.#shown(`${nameOf(member)}: ${message}`)));
    });
    answer.pipe(body);
    if (headers["content-type"]?.startsWith("text/event-stream") === true) {
      const end = (): void => {
        answer.unpipe(body);
        body.end();
      };
      this.#follow(body, end);
    }
    const vary = reply.getHeader("vary")?.toString();
    reply.code(status).headers(answeredHeaders(headers, vary)).send(body);
  }

  #join(
    { raw }: FastifyRequest,
    reply: FastifyReply,
    { answer, socket }: Extract<SendOutcome, { readonly kind: "upgraded" }>,
  ): void {
    reply.hijack();
    reply.raw.writeHead(101, answer.headers).flushHeaders();
    const tunnel = new SocketTunnel(raw.socket, socket);
    this.#follow(raw.socket, () => tunnel.close(CLOSE_CODES.goingAway, "the node is stopping"));
  }

  /** Calls `end` when the server stops, unless `stream` has closed by then. */
  #follow(stream: Duplex, end: () => void): void {
    this.#streams.add(end);
    stream.once("close", () => this.#streams.delete(end));
    if (this.#isStopping) end();
  }
}

function nameOf({ address, label }: PooledMember): string {
  return `node ${label} at ${formatAddress(address)}`;
}

function notTwice(request: FastifyRequest): CaucusError {
  const message =
    "this node only takes part in gossip, and so does the one that passed this request on; " +
    "a request is passed on only once";
  return new CaucusError("unavailable", message, outcomeOf(request, "not_applied"));
}

function lost(request: FastifyRequest, why: string): CaucusError {
  const message = `the member that was to answer this request is gone (${why})`;
  return new CaucusError("unavailable", message, outcomeOf(request, "unknown"));
}

/** Only writes have an outcome. */
function outcomeOf(
  request: FastifyRequest,
  outcome: "not_applied" | "unknown",
): { readonly outcome?: "not_applied" | "unknown" } {
  return isRead(request) ? {} : { outcome };
}
