/** Limits the memory that answers take, which clients may read slowly or not at all. */
import { Readable } from "node:stream";
import { CaucusError } from "@caucus/base";
import type { MemoryBudget } from "@caucus/server";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";

/**
 * Answers up to this size are not counted: the number of connections already bounds their total.
 */
const SMALL_ANSWER_BYTES = 16 * 1024;

/**
 * Large answers are written in pieces of this size. The next piece follows once the operating
 * system has accepted the previous one.
 */
const PIECE_BYTES = 64 * 1024;

/** POST routes that only read. */
const READS = /read$/;

/**
 * H29: an answer stays in memory until its client has read it. So a large answer reserves memory,
 * and frees it piece by piece as the client reads. Streams are not counted, because they produce
 * data only as the client reads.
 */
export function limitAnswers(app: FastifyInstance, room: MemoryBudget): void {
  // Writing an answer as JSON costs far more than finding out that there is no room for it.
  app.addHook("preSerialization", (request, reply, payload, done) => {
    const bytes = textLength(payload);
    const isCounted = bytes > SMALL_ANSWER_BYTES && isRead(request);
    const limit = isCounted ? room.limitFor(request.raw.socket, bytes) : undefined;
    if (limit === undefined) done(null, payload);
    else refuse(reply, limit, done);
  });
  app.addHook("onSend", (request, reply, payload, done) => {
    const isText = typeof payload === "string";
    const isWhole = (isText || Buffer.isBuffer(payload)) && request.method !== "HEAD";
    if (!isWhole || payload.length <= SMALL_ANSWER_BYTES) {
      done();
      return;
    }
    const { socket } = request.raw;
    const bytes = isText ? Buffer.from(payload) : payload;
    const limit = room.take(socket, bytes.length);
    if (limit === undefined) {
      reply.header("content-length", bytes.length);
      done(
        null,
        inPieces(bytes, (taken) => room.giveBack(socket, taken)),
      );
    } else if (!isRead(request)) {
      // The request may have changed something, so it is too late to refuse it.
      done();
    } else {
      refuse(reply, limit, done);
    }
  });
}

function refuse(reply: FastifyReply, limit: string, done: (error: Error) => void): void {
  // Requests pipelined after this one would most likely cost as much and be refused too.
  reply.header("connection", "close");
  done(CaucusError.overloaded(limit));
}

/** Length of all texts in an answer, which is at most its length as JSON. */
function textLength(value: unknown): number {
  if (typeof value === "string") return value.length;
  if (typeof value !== "object" || value === null) return 0;
  let length = 0;
  if (Array.isArray(value)) for (const part of value) length += textLength(part);
  else for (const name in value) length += textLength(value[name as keyof object]);
  return length;
}

export function isRead(request: FastifyRequest): boolean {
  const { method } = request;
  return method === "GET" || method === "HEAD" || READS.test(request.routeOptions.url ?? "");
}

/** Calls `taken` with the size of each piece when the next one is requested. */
function inPieces(bytes: Buffer, taken: (bytes: number) => void): Readable {
  let at = 0;
  let given = 0;
  return new Readable({
    highWaterMark: 1,
    read() {
      taken(given);
      const piece = bytes.subarray(at, at + PIECE_BYTES);
      at += piece.length;
      given = piece.length;
      this.push(given === 0 ? null : piece);
    },
  });
}
