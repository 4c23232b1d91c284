/** Limits the memory that responses take, which clients may read slowly or not at all. */

import { Readable } from "node:stream";
import type { FastifyInstance } from "fastify";
import type { LongResponse, Write } from "../responses/long-responses.ts";
import { bytesIn } from "../responses/response-memory.ts";
import { hasBody } from "./bodies/body-limits.ts";
import type { RouteReply, RouteRequest } from "./exchange.ts";

/** Responses up to this size are not counted: the number of connections already bounds their total. */
export const SMALL_RESPONSE_BYTES: number = 16 * 1_024;
/** Shorter than the idle timeout of a connection. */
export const MEMORY_WAIT_MS_MAX = 60_000;

/**
 * Large responses are written in pieces of this size. The next piece follows once the operating
 * system has accepted the previous one.
 */
const PIECE_BYTES = 64 * 1024;

const AS_TAKEN = { objectMode: false, highWaterMark: 1 };

export function isRead({ context, method }: RouteRequest): boolean {
  return method === "GET" || method === "HEAD" || context.route.effect === "none";
}

/**
 * H29: a response stays in memory until its client has read it. So a large one reserves memory.
 * A hook that does not call `done` drops the response.
 */
export function limitResponses(app: FastifyInstance): void {
  app.decorateRequest("repeat");
  app.addHook("preHandler", (request, reply, done) => {
    request.repeat = repeaterOf(reply, async () => {
      const response = await request.routeOptions.handler.call(request.server, request, reply);
      if (response !== undefined) void reply.send(response);
    });
    const { context } = request;
    if (context.call?.required.length && hasBody(request))
      context.authorizeAgain().then(() => done(), done);
    else done();
  });
  // Writing a response as JSON costs far more than finding out that there is no memory for it.
  app.addHook("preSerialization", (_request, reply, payload, done) => {
    if (maySend(reply, textLength(payload))) done(null, payload);
  });
  app.addHook("onSend", (request, reply, payload, done) => {
    const isText = typeof payload === "string";
    const isWhole = (isText || Buffer.isBuffer(payload)) && request.method !== "HEAD";
    if (!isWhole || payload.length <= SMALL_RESPONSE_BYTES) return done();
    const bytes = Buffer.byteLength(payload);
    if (!maySend(reply, bytes)) return;
    request.context.sending(bytes);
    reply.header("content-length", bytes);
    done(null, Readable.from(partsOf([isText ? Buffer.from(payload) : payload]), AS_TAKEN));
  });
}

/** Call this before the handler runs. Undefined unless the request only reads. `handle` runs it again. */
export function repeaterOf(
  reply: RouteReply,
  handle: () => Promise<unknown>,
): RouteRequest["repeat"] {
  if (!isRead(reply.request)) return undefined;
  const headers = reply.getHeaders();
  return async (held) => {
    for (const name in reply.getHeaders()) if (!(name in headers)) reply.removeHeader(name);
    await held;
    await reply.request.context.authorizeAgain();
    await handle();
  };
}

/** If a response of this size may not be sent now, drop it: its handler runs again once there is memory. */
export function maySend(reply: RouteReply, bytes: number): boolean {
  const { context, repeat } = reply.request;
  const held = repeat && reply.statusCode === 200 ? context.hold(bytes) : undefined;
  if (held !== undefined) repeat?.(held).catch((thrown: Error) => void reply.send(thrown));
  return held === undefined;
}

/** For a response that holds so many bytes. A large one is encoded only as its client takes it. */
export function sendPieces(
  reply: RouteReply,
  pieces: Iterable<Uint8Array>,
  heldBytes: number,
): RouteReply {
  if (heldBytes <= SMALL_RESPONSE_BYTES) return reply.send(Buffer.concat([...pieces]));
  reply.request.context.sending(heldBytes);
  return reply.send(Readable.from(partsOf(pieces), AS_TAKEN));
}

/** It goes on for as long as its client likes. If a part can't be read, it breaks off. */
export function sendLong(reply: RouteReply, response: LongResponse): RouteReply {
  const { context } = reply.request;
  const { pieces, rest } = response.built;
  if (rest === undefined) {
    const bytes = bytesIn(pieces);
    if (bytes <= SMALL_RESPONSE_BYTES) return reply.send(Buffer.concat(pieces));
    reply.header("content-length", bytes);
  }
  context.deadlineMs = Number.POSITIVE_INFINITY;
  context.onRevoked(() => reply.raw.destroy());
  return reply.send(streamOf(response.send));
}

/** It reads nothing ahead, because a page counts only until its last part is taken. */
export function streamOf(send: (write: Write) => Promise<void>): Readable {
  const write: Write = (part) =>
    new Promise<void>((taken) => {
      goOn = taken;
      body.push(part);
    });
  let goOn = (): void =>
    void send(write).then(
      () => body.push(null),
      (thrown: Error) => body.destroy(thrown),
    );
  const body: Readable = new Readable({ highWaterMark: 0, read: () => goOn() });
  return body;
}

/** Length of all texts in a response, which is at most its length as JSON. */
function textLength(value: unknown): number {
  if (typeof value === "string") return value.length;
  if (typeof value !== "object" || value === null) return 0;
  let length = 0;
  if (Array.isArray(value)) for (const part of value) length += textLength(part);
  else for (const name in value) length += textLength(value[name as keyof object]);
  return length;
}

/** Cuts large pieces, and joins small ones. */
function* partsOf(pieces: Iterable<Uint8Array>): Generator<Uint8Array> {
  let [small, bytes]: [Uint8Array[], number] = [[], 0];
  for (const piece of pieces) {
    for (let at = 0; at < piece.length; at += PIECE_BYTES) {
      const part = piece.subarray(at, at + PIECE_BYTES);
      small.push(part);
      bytes += part.length;
      if (bytes < PIECE_BYTES) continue;
      yield small.length === 1 ? part : Buffer.concat(small);
      [small, bytes] = [[], 0];
    }
  }
  if (bytes > 0) yield Buffer.concat(small);
}
