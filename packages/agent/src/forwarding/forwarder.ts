/** Passes requests on from a node without Raft to a member of the cluster. */
import type { IncomingMessage, OutgoingHttpHeaders } from "node:http";
import { type Duplex, PassThrough } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { CaucusError } from "@caucus/base";
import { CLIENT_FAULT_HEADER, RETRY_FOR_HEADER } from "@caucus/node/internal";
import { answeredHeaders, foreignCluster, isForwarded } from "../members/forwarded-headers.ts";
import type { Attempt, MemberPool, PooledMember } from "../members/member-pool.ts";
import { type ForwardedRequest, type SendOutcome, sendToMember } from "./send-to-member.ts";
import { SocketTunnel } from "./socket-tunnel.ts";

/** The pause between two rounds over members that all lack a leader, and the most time for all rounds. */
const ROUND_PAUSE_MS = 250;
const ROUNDS_MS_MAX = 10_000;
/** The URL of a GET that may wait for a change, in our API or in Consul's. */
const WAITS = /[?&](index|wait)=/;

/** Until when members that are cut off have said that an election may still bring a leader. */
interface Search {
  untilMs: number;
}

interface ForwardedAnswer {
  readonly status: number;
  readonly headers: OutgoingHttpHeaders;
  readonly body: Duplex | Buffer;
}

/**
 * H80, H81: a request goes to one member of the cluster of the seeds, and to another one only if
 * the first has certainly not executed it, or if it only reads.
 */
export class Forwarder {
  readonly #pool: MemberPool;
  /** The functions that end each open answer of `/api/watch`, each wait, and each WebSocket. */
  readonly #streams = new Set<() => void>();
  #isStopping = false;

  constructor(pool: MemberPool) {
    this.#pool = pool;
  }

  /** What this node can do with requests now, as a sentence for `/readyz`. */
  describe(): string {
    const state = this.#pool.members().length === 0 ? "fail for now" : "are passed on";
    return `requests for the cluster ${state}: ${this.#pool.summary}`;
  }

  /**
   * Resolves once the member's answer has begun, or with undefined once the client's connection has
   * become a WebSocket. Rejects with CaucusError if no member answers.
   */
  async forward(request: ForwardedRequest): Promise<ForwardedAnswer | undefined> {
    const outcome = request.isRead ? undefined : "not_applied";
    if (isForwarded(request.raw.headers)) {
      const message =
        "this node only takes part in gossip, and so does the one that passed this request on; " +
        "a request is passed on only once";
      throw new CaucusError("unavailable", message, { outcome });
    }
    const pool = this.#pool;
    const search: Search = { untilMs: 0 };
    for (;;) {
      try {
        return await pool.tryMembers(pool.members(), outcome, (to) =>
          this.#attempt(to, request, search),
        );
      } catch (thrown) {
        if (performance.now() >= search.untilMs || this.#isStopping) throw thrown;
        await sleep(ROUND_PAUSE_MS);
        if (request.response.destroyed) throw thrown;
      }
    }
  }

  /** Ends all watches and WebSockets, because the server stops. Their clients then go elsewhere. */
  endStreams(): void {
    this.#isStopping = true;
    for (const end of this.#streams) end();
  }

  async #attempt(
    member: PooledMember,
    request: ForwardedRequest,
    search: Search,
  ): Promise<Attempt<ForwardedAnswer | undefined>> {
    const { hasBody, isRead, raw, response } = request;
    const sent = await this.#send(member, request);
    if (sent.kind === "upgraded") {
      response.writeHead(101, sent.answer.headers).flushHeaders();
      const tunnel = new SocketTunnel(raw.socket, sent.socket);
      this.#follow(raw.socket, () => tunnel.close("the node is stopping"));
      return { kind: "answered", value: undefined };
    }
    if (sent.kind === "answered") {
      const { answer } = sent;
      const leftMs = Number(answer.headers[RETRY_FOR_HEADER]);
      if (leftMs >= 0 && isRead && !hasBody) {
        answer.on("error", () => {}).resume();
        search.untilMs = Math.max(
          search.untilMs,
          performance.now() + Math.min(leftMs, ROUNDS_MS_MAX),
        );
        const error = new CaucusError(
          "no_leader",
          "no member that this agent reaches has a leader",
        );
        return { kind: "failed", why: "it has no leader", error };
      }
      const foreign = answer.statusCode === 409 && foreignCluster(answer.headers, member.cluster);
      if (!foreign) return { kind: "answered", value: this.#answer(request, member, answer) };
      answer.destroy();
      const why = `a node of cluster ${foreign} has its address`;
      return { kind: "failed", why, isFinal: hasBody };
    }
    const { why } = sent;
    if (response.destroyed) {
      // The client has given up, which does not prove that the member has failed.
      this.#pool.avoid(member);
      throw this.#lost(request, member, why);
    }
    if (sent.kind === "unreachable" || (isRead && !hasBody)) return { kind: "failed", why };
    return { kind: "failed", why, isFinal: true, error: this.#lost(request, member, why) };
  }

  /** When the agent stops, a wait is asked again without waiting, so that its client gets an answer. */
  async #send(member: PooledMember, request: ForwardedRequest): Promise<SendOutcome> {
    const { hasBody, isWebSocket, raw } = request;
    const { method, url = "" } = raw;
    if (method !== "GET" || hasBody || isWebSocket || !WAITS.test(url))
      return await sendToMember(member, request);
    if (!this.#isStopping) {
      let end = (): void => {};
      const sent = await sendToMember(member, request, (sending) => {
        end = () => void sending.destroy(new Error("the agent is stopping"));
        this.#streams.add(end);
      });
      this.#streams.delete(end);
      if (!this.#isStopping || sent.kind === "answered") return sent;
    }
    raw.url = `${url.replace(/(?<=[?&])wait=[^&]*&?/g, "")}&wait=1ms`.replace(/([?&])&/, "$1");
    return await sendToMember(member, request);
  }

  #answer(request: ForwardedRequest, from: PooledMember, answer: IncomingMessage): ForwardedAnswer {
    const { headers } = answer;
    const status = Number(answer.statusCode);
    // A member that can't serve a watch answers it with 200 (H52), but may say when to come back.
    const hasFailed = status >= 500 && headers[CLIENT_FAULT_HEADER] === undefined;
    if (hasFailed || headers["retry-after"] !== undefined) this.#pool.avoid(from);
    const answered = answeredHeaders(headers, request.vary);
    // Most answers arrive whole with their head, and a stream would cost more than they do.
    if (answer.complete && answer.readableLength > 0 && headers["content-type"] !== undefined)
      return { status, headers: answered, body: answer.read() };
    const body = new PassThrough();
    // This error is sent only if the client has not got anything yet. Otherwise its connection is
    // cut, so that it does not mistake a part for the whole.
    answer.once("error", ({ message }) => body.destroy(this.#lost(request, from, message)));
    answer.pipe(body);
    if (headers["content-type"]?.startsWith("text/event-stream") === true) {
      this.#follow(body, () => {
        answer.unpipe(body);
        body.end();
      });
    }
    return { status, headers: answered, body };
  }

  /** Calls `end` when the server stops, unless `stream` has closed by then. */
  #follow(stream: Duplex, end: () => void): void {
    this.#streams.add(end);
    stream.once("close", () => this.#streams.delete(end));
    if (this.#isStopping) end();
  }

  #lost({ isRead }: ForwardedRequest, { name }: PooledMember, why: string): CaucusError {
    const message = `the member that was to answer this request is gone (${this.#pool.shown(`${name}: ${why}`)})`;
    return new CaucusError("unavailable", message, { outcome: isRead ? undefined : "unknown" });
  }
}
