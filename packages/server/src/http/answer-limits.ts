/** Limits the memory that answers take, which clients may read slowly or not at all. */
import { Readable } from "node:stream";
import type { FastifyInstance } from "fastify";
import type { Budgets } from "../memory/budgets.ts";
import { AnswerRoom, reservationOf, SMALL_ANSWER_BYTES } from "./answer-room.ts";

/**
 * Large answers are written in pieces of this size. The next piece follows once the operating
 * system has accepted the previous one.
 */
const PIECE_BYTES = 64 * 1024;

/**
 * H29: an answer stays in memory until its client has read it. So a large answer reserves memory,
 * and frees it piece by piece as the client reads. A hook that does not call `done` drops the answer.
 */
export function limitAnswers(app: FastifyInstance, budgets: Budgets): void {
  app.decorateRequest("room");
  app.addHook("preHandler", (request, reply, done) => {
    request.room = new AnswerRoom(reply, budgets, async () => {
      const answer = await request.routeOptions.handler.call(request.server, request, reply);
      if (answer !== undefined) void reply.send(answer);
    });
    done();
  });
  // Writing an answer as JSON costs far more than finding out that there is no room for it.
  app.addHook("preSerialization", (request, _reply, payload, done) => {
    const bytes = textLength(payload);
    if (bytes <= SMALL_ANSWER_BYTES || request.room?.admits(bytes) !== false) done(null, payload);
  });
  app.addHook("onSend", (request, reply, payload, done) => {
    const isText = typeof payload === "string";
    const isWhole = (isText || Buffer.isBuffer(payload)) && request.method !== "HEAD";
    if (!isWhole || payload.length <= SMALL_ANSWER_BYTES) return done();
    if (request.room?.admits(payload.length) === false) return;
    // An agent answers what it has forwarded without a handler.
    const reservation =
      request.room?.reservation ?? reservationOf(reply, budgets.of[request.standing].answers);
    const bytes = isText ? Buffer.from(payload) : payload;
    reservation.send(bytes.length);
    reply.header("content-length", bytes.length);
    done(
      null,
      inPieces(bytes, (taken) => reservation.giveBack(taken)),
    );
  });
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
