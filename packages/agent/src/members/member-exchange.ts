import { once } from "node:events";
import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import { parse as parseQuery } from "node:querystring";
import type { Readable } from "node:stream";
import type { GrpcConnection } from "@caucus/grpc";
import { forwardedHeaders, relayedHeaders } from "./forwarded-headers.ts";
import type { PooledMember } from "./member-source.ts";
import { relayCall } from "./relay-call.ts";
import { encodeRelayed, type RelayedQuery } from "./relay-messages.ts";
import { BusyError, whenConnected } from "./when-connected.ts";

export interface MemberRequest {
  readonly path: string;
  /** The cluster that it is meant for. */
  readonly cluster: string | undefined;
  readonly headers: Readonly<Record<string, string>>;
  /** JSON. With it, the method is POST. */
  readonly body: string | undefined;
  /** For each step of a new connection. */
  readonly connectionTimeoutMs: number;
  /** For the answer, once there is a connection. */
  readonly timeoutMs: number;
  /** Whether it ends, like the requests of clients, when its member is found dead. */
  readonly isOfClient?: boolean;
  readonly answerBytesMax: number;
}

export interface WholeAnswer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly bytes: Buffer;
}

/** One request of the agent itself to one member. Its methods reject if no whole answer comes in time. */
export class MemberExchange {
  readonly member: PooledMember;
  /** False as long as the member can know nothing of the request. */
  mayHaveArrived = false;
  /** The connection of the relay, once the request has one. */
  connection: GrpcConnection | undefined;
  readonly #request: MemberRequest;
  #abandon: ((error: Error) => void) | undefined;
  #error: Error | undefined;

  constructor(member: PooledMember, request: MemberRequest) {
    this.member = member;
    this.#request = request;
  }

  cancel(why: string, Failure: new (why: string) => Error = Error): void {
    this.#error ??= new Failure(why);
    this.#abandon?.(this.#error);
  }

  async overHttp(): Promise<WholeAnswer> {
    const { body, cluster, connectionTimeoutMs, headers: given, isOfClient, path } = this.#request;
    const headers = { ...forwardedHeaders({}, cluster), ...given };
    if (body !== undefined) headers["content-type"] = "application/json";
    const sending = this.member.request({
      method: body === undefined ? "GET" : "POST",
      path,
      headers,
    });
    const { forwarding } = this.member;
    if (isOfClient) forwarding.add(sending.once("close", () => forwarding.delete(sending)));
    // Nothing is sent before that, so a write that has got no connection may be repeated.
    whenConnected(sending, connectionTimeoutMs, () => {
      this.mayHaveArrived = true;
      sending.once("close", this.#startTimer()).end(body);
    });
    this.#abandon = (error) => sending.destroy(error);
    sending.on("error", () => {});
    const [answer] = (await once(sending, "response")) as [IncomingMessage];
    return {
      status: Number(answer.statusCode),
      headers: answer.headers,
      bytes: await this.#read(answer),
    };
  }

  /** Resolves with undefined if the member has not acted on the request, and wants it over HTTP. */
  async overRelay(): Promise<WholeAnswer | undefined> {
    const { body, cluster, headers: given, path: url } = this.#request;
    const relay = await this.member.relay.get(
      this.member.request,
      this.#request.connectionTimeoutMs,
    );
    if (this.#error !== undefined || relay instanceof Error) throw this.#error ?? relay;
    if (relay === "declined") return undefined;
    this.connection = relay;
    const [path, search = ""] = url.split("?");
    const route = `${body === undefined ? "GET" : "POST"} ${path}`;
    const headers = Object.assign(relayedHeaders({}, cluster, []), given);
    const query = parseQuery(search) as RelayedQuery;
    const message = encodeRelayed({ route, url, params: {}, query, headers }, body);
    const stopTimer = this.#startTimer();
    try {
      const sent = await relayCall(relay, message, undefined, (abandon) => {
        this.#abandon = abandon;
      });
      if (sent === undefined) return undefined;
      this.mayHaveArrived = true;
      if (sent.kind === "lost") throw this.#error ?? new Error(sent.why);
      const { body: rest, headers: told, status } = sent.answer;
      return {
        status,
        headers: told,
        bytes: Buffer.isBuffer(rest) ? rest : await this.#read(rest),
      };
    } finally {
      stopTimer();
    }
  }

  #startTimer(): () => void {
    const { timeoutMs } = this.#request;
    const timer = setTimeout(
      () => this.cancel(`no answer within ${timeoutMs} ms`, BusyError),
      timeoutMs,
    );
    return () => clearTimeout(timer);
  }

  async #read(body: Readable): Promise<Buffer> {
    const chunks: Buffer[] = [];
    let bytes = 0;
    for await (const chunk of body as AsyncIterable<Buffer>) {
      bytes += chunk.length;
      if (bytes > this.#request.answerBytesMax) throw new Error("its answer is too long");
      chunks.push(chunk);
    }
    return Buffer.concat(chunks);
  }
}
