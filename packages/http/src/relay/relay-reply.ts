import { Readable } from "node:stream";
import type { Logger } from "@caucus/base";
import {
  maySend,
  noteFailure,
  type RelayedRoute,
  type RouteReply,
  type RouteRequest,
  SMALL_RESPONSE_BYTES,
} from "@caucus/server/http";
import type { RelayStream } from "./relay-stream.ts";

/** The reply to a relayed request. It sends what Fastify's would. */
export class RelayReply implements RouteReply {
  readonly request: RouteRequest;
  readonly raw: RelayStream;
  statusCode = 200;
  readonly #route: RelayedRoute;
  readonly #logger: Logger;

  constructor(request: RouteRequest, raw: RelayStream, route: RelayedRoute, logger: Logger) {
    this.request = request;
    this.raw = raw;
    this.#route = route;
    this.#logger = logger;
  }

  get sent(): boolean {
    return this.raw.headersSent;
  }

  code(status: number): this {
    this.statusCode = status;
    return this;
  }

  type(contentType: string): this {
    return this.header("content-type", contentType);
  }

  header(name: string, value: string | number): this {
    this.raw.headers[name] = String(value);
    return this;
  }

  getHeader(name: string): string | undefined {
    return this.raw.headers[name];
  }

  getHeaders(): object {
    return { ...this.raw.headers };
  }

  removeHeader(name: string): void {
    delete this.raw.headers[name];
  }

  send(payload: string | Buffer | Readable | Error = ""): this {
    // A call that was preempted has its answer, while its handler may still make one.
    if (this.sent && payload instanceof Readable) payload.destroy();
    if (this.sent) return this;
    if (payload instanceof Error) {
      noteFailure(this, payload, this.#logger);
      this.#route.refuse(payload, this);
    } else if (payload instanceof Readable) void this.raw.sendPieces(this.statusCode, payload);
    else this.#sendBytes(payload);
    return this;
  }

  #sendBytes(body: string | Buffer): void {
    const { raw, request, statusCode } = this;
    const bytes = Buffer.byteLength(body);
    if (!maySend(this, bytes)) return;
    request.context.sending(bytes);
    if (typeof body === "string" && this.getHeader("content-type") === "application/json")
      this.type("application/json; charset=utf-8");
    this.header("content-length", bytes);
    if (bytes <= SMALL_RESPONSE_BYTES) raw.sendWhole(statusCode, body);
    else void raw.sendPieces(statusCode, [body]);
  }
}
