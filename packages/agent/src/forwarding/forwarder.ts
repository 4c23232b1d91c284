/** Passes requests on from an agent to a member of the cluster. */
import { type Duplex, finished, PassThrough, Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { CaucusError } from "@caucus/base";
import {
  ASKS_OTHERS_HEADER,
  CLIENT_FAULT_HEADER,
  NOT_APPLIED_HERE,
  RETRY_FOR_HEADER,
  TRY_ANOTHER_HEADER,
} from "@caucus/node";
import { foreignCluster, isForwarded, relayedHeaders } from "../members/forwarded-headers.ts";
import type { Attempt, MemberPool } from "../members/member-pool.ts";
import type { PooledMember } from "../members/member-source.ts";
import { isEventStream, type MemberAnswer, relayCall } from "../members/relay-call.ts";
import { encodeRelayed } from "../members/relay-messages.ts";
import {
  type ForwardedRequest,
  type SendOutcome,
  sendToMember,
  unreachable,
} from "./send-to-member.ts";
import { SocketTunnel } from "./socket-tunnel.ts";

/** The pause between two rounds over members that all lack a leader, and the most time for all rounds. */
const ROUND_PAUSE_MS = 250;
const ROUNDS_MS_MAX = 10_000;
const CLIENT_GONE = "the client has gone";

/** Until when members that are cut off have said that an election may still bring a leader. */
interface Search {
  untilMs: number;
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

  get hasMember(): boolean {
    return this.#pool.hasMember;
  }

  /** What this node can do with requests now, as a sentence for `/readyz`. */
  describe(): string {
    const state = this.hasMember ? "are passed on" : "fail for now";
    return `requests for the cluster ${state}: ${this.#pool.summary}`;
  }

  /**
   * Resolves once the member's answer has begun, or with undefined once the client's connection has
   * become a WebSocket. Rejects with CaucusError if no member answers.
   */
  async forward(request: ForwardedRequest): Promise<MemberAnswer | undefined> {
    const outcome = request.isRead ? undefined : "not_applied";
    if (isForwarded(request.raw.headers)) {
      const message =
        "this node is an agent, and so is the one that passed this request on; " +
        "a request is passed on only once";
      throw new CaucusError("unavailable", message, { outcome });
    }
    const pool = this.#pool;
    const search: Search = { untilMs: 0 };
    for (;;) {
      try {
        return await pool.tryMembers(pool.members(), outcome, (to, timeoutMs) =>
          this.#attempt(to, request, search, timeoutMs),
        );
      } catch (thrown) {
        if (performance.now() >= search.untilMs || this.#isStopping) throw thrown;
        await sleep(ROUND_PAUSE_MS);
        if (request.response.destroyed) throw thrown;
      }
    }
  }

  /** For a read whose answer was dropped. If it was a wait, that is over. */
  repeat(request: ForwardedRequest): Promise<MemberAnswer | undefined> {
    if (isWait(request)) dropWait(request);
    return this.forward(request);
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
    timeoutMs: number,
  ): Promise<Attempt<MemberAnswer | undefined>> {
    const { hasBody, isRead, raw, response } = request;
    if (response.destroyed) throw this.#pool.noMember([CLIENT_GONE], "not_applied");
    const sent = await this.#send(member, request, timeoutMs);
    if (sent.kind === "upgraded") {
      response.writeHead(101, sent.answer.headers).flushHeaders();
      const tunnel = new SocketTunnel(raw.socket, sent.socket);
      request.onTunnel?.(sent.socket);
      this.#follow(request, raw.socket, () =>
        tunnel.close(this.#isStopping ? "the node is stopping" : "this connection is drained"),
      );
      return { kind: "answered", value: undefined };
    }
    if (sent.kind === "answered") {
      const { answer } = sent;
      const leftMs = Number(answer.headers[RETRY_FOR_HEADER]);
      const advice = answer.headers[TRY_ANOTHER_HEADER];
      if (!hasBody && (isRead ? advice !== undefined : advice === NOT_APPLIED_HERE)) {
        // If nobody reads it, it ends with the client's response.
        if (answer.body instanceof Readable) answer.body.on("error", () => {});
        const refusal = (): MemberAnswer => this.#answer(request, member, answer);
        return { kind: "failed", why: "it can't serve this request now", refusal };
      }
      if (leftMs >= 0 && isRead && !hasBody) {
        if (answer.body instanceof Readable) answer.body.on("error", () => {}).resume();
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
      // Consul's routes give another status in place of 409.
      const isRefused = answer.status === 409 || CLIENT_FAULT_HEADER in answer.headers;
      const foreign = isRefused && foreignCluster(answer.headers, member.cluster);
      if (!foreign) return { kind: "answered", value: this.#answer(request, member, answer) };
      if (answer.body instanceof Readable) answer.body.destroy();
      const why = `a node of cluster ${foreign} has its address`;
      return { kind: "failed", why, isFinal: hasBody };
    }
    const { why } = sent;
    if (response.destroyed) {
      // The client has given up, which does not prove that the member has failed.
      this.#pool.avoid(member);
      throw this.#lost(request, member, why);
    }
    if (sent.kind === "unreachable") return { kind: "failed", why, isBusy: sent.isBusy };
    if (isRead && !hasBody) return { kind: "failed", why };
    return { kind: "failed", why, isFinal: true, error: this.#lost(request, member, why) };
  }

  #send(member: PooledMember, request: ForwardedRequest, timeoutMs: number): Promise<SendOutcome> {
    return isWait(request)
      ? this.#sendWait(member, request, timeoutMs)
      : send(member, request, timeoutMs);
  }

  /** When the agent stops, a wait is asked again without waiting, so that its client gets an answer. */
  async #sendWait(
    member: PooledMember,
    request: ForwardedRequest,
    timeoutMs: number,
  ): Promise<SendOutcome> {
    if (!this.#isStopping) {
      let abandon = (): void => {};
      const end = (): void => abandon();
      this.#streams.add(end);
      const sent = await send(member, request, timeoutMs, (given) => {
        abandon = given;
        if (this.#isStopping) end();
      });
      this.#streams.delete(end);
      if (!this.#isStopping || sent.kind === "answered") return sent;
    }
    dropWait(request);
    return await send(member, request, timeoutMs);
  }

  #answer(request: ForwardedRequest, from: PooledMember, given: MemberAnswer): MemberAnswer {
    const { body: answer, headers, status } = given;
    // A member that can't serve a watch answers it with 200 (H52), but may say when to come back.
    const hasFailed = status >= 500 && headers[CLIENT_FAULT_HEADER] === undefined;
    if (hasFailed || headers["retry-after"] !== undefined) this.#pool.avoid(from);
    if (hasFailed) this.#pool.leave(from);
    if (hasFailed) delete headers[TRY_ANOTHER_HEADER];
    if (request.vary !== undefined)
      headers.vary = [request.vary, headers.vary ?? []].flat().join(", ");
    if (!(answer instanceof Readable)) return given;
    // The sockets on both sides have buffers already.
    const body = new PassThrough({ highWaterMark: 1 });
    // This error is sent only if the client has not got anything yet. Otherwise its connection is
    // cut, so that it does not mistake a part for the whole.
    finished(answer, (error) => error && body.destroy(this.#lost(request, from, error.message)));
    answer.pipe(body).once("close", () => answer.destroy());
    if (isEventStream(headers["content-type"])) {
      this.#follow(request, body, () => {
        answer.unpipe(body);
        body.end();
      });
    }
    return { status, headers, body };
  }

  /** Calls `end` when the server stops or the connection is drained, unless `stream` has closed by then. */
  #follow({ onDrained }: ForwardedRequest, stream: Duplex, end: () => void): void {
    this.#streams.add(end);
    const forget = onDrained?.(end);
    stream.once("close", () => {
      this.#streams.delete(end);
      forget?.();
    });
    if (this.#isStopping) end();
  }

  #lost({ isRead }: ForwardedRequest, { name }: PooledMember, why: string): CaucusError {
    const message = `the member that was to answer this request is gone (${this.#pool.shown(`${name}: ${why}`)})`;
    return new CaucusError("unavailable", message, { outcome: isRead ? undefined : "unknown" });
  }
}

function isWait({ hasBody, isWaiting, raw }: ForwardedRequest): boolean {
  return isWaiting && raw.method === "GET" && !hasBody;
}

function dropWait({ query, raw }: ForwardedRequest): void {
  const [path, search] = (raw.url ?? "").split(/\?(.*)/s);
  const others = search?.split("&").filter((pair) => !new URLSearchParams(pair).has("wait"));
  raw.url = `${path}?${[...(others ?? []), "wait=1ms"].join("&")}`;
  Object.assign(query, { wait: "1ms" });
}

/** Takes the relay if the request and the member allow that, and otherwise HTTP. */
async function send(
  member: PooledMember,
  request: ForwardedRequest,
  timeoutMs: number,
  began?: (abandon: () => void) => void,
): Promise<SendOutcome> {
  const { body, isRead, query, raw, relayed, response } = request;
  if (relayed === undefined) return await sendToMember(member, request, timeoutMs, began);
  const found = member.relay.get(member.request, timeoutMs);
  const relay = found instanceof Promise ? await found : found;
  if (relay instanceof Error) return unreachable(relay);
  if (relay !== "declined" && !response.destroyed) {
    const { params, route } = relayed;
    const headers = relayedHeaders(raw.headers, member.cluster, relayed.headers);
    if (isRead) headers[ASKS_OTHERS_HEADER] = "true";
    const message = encodeRelayed({ route, url: raw.url ?? "", params, query, headers }, body);
    const sent = await relayCall(relay, message, response, began);
    if (sent !== undefined) return sent;
  }
  if (response.destroyed) return unreachable(new Error(CLIENT_GONE));
  return await sendToMember(member, request, timeoutMs, began);
}
