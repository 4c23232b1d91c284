/**
 * Limits the size of request bodies. A body with a `Content-Length` is checked before any of it is
 * read, against the limit of its route and the memory that is left. A body of unknown length
 * reserves memory as it arrives.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { CaucusError } from "@caucus/base";
import { errorCodes, type FastifyInstance, type FastifyRequest } from "fastify";
import type { MemoryBudget } from "../../admission/memory-budget.ts";

/** Bodies up to this size are not counted: the number of connections already bounds their total. */
export const SMALL_BODY_BYTES: number = 32 * 1024;

/**
 * Reserves memory for a body, or returns an error if there is not enough. All of it is freed when
 * the request ends.
 */
export type TakeRoom = (bytes: number) => CaucusError | undefined;

/** For requests whose body is large or of unknown length. */
const roomTakers = new WeakMap<IncomingMessage, TakeRoom>();

/** Undefined for bodies that are known to be small. */
export function roomTakerOf(request: FastifyRequest): TakeRoom | undefined {
  return roomTakers.get(request.raw);
}

/**
 * H31, H33: refuses a body at once when it breaks a limit. Node still reads the rest of it and
 * drops it, because a client that is cut off while sending would not see the answer. Call this
 * before the routes are registered.
 */
export function limitBodies(app: FastifyInstance, room: MemoryBudget): void {
  app.addHook("preParsing", (request, reply, _payload, done) => {
    const { "content-length": length, "transfer-encoding": encoding } = request.headers;
    const bytes = Number(length ?? 0);
    if (bytes <= SMALL_BODY_BYTES && encoding === undefined) {
      done();
      return;
    }
    if (bytes > request.routeOptions.bodyLimit) {
      done(new errorCodes.FST_ERR_CTP_BODY_TOO_LARGE());
      return;
    }
    const takeRoom = takerOf(room, request.raw.socket, reply.raw);
    roomTakers.set(request.raw, takeRoom);
    done(takeRoom(bytes));
  });
}

function takerOf(room: MemoryBudget, socket: Socket, answer: ServerResponse): TakeRoom {
  let taken = 0;
  answer.once("close", () => room.giveBack(socket, taken));
  return (bytes) => {
    // The `close` event has already fired, so nothing would free the memory.
    if (answer.closed)
      return new CaucusError("unavailable", "the client has closed the connection");
    const limit = room.take(socket, bytes);
    if (limit === undefined) {
      taken += bytes;
      return undefined;
    }
    return CaucusError.overloaded(limit, { outcome: "not_applied" });
  };
}

/** Whether the headers of a request announce a body. */
export function hasBody({ headers }: Pick<IncomingMessage, "headers">): boolean {
  const { "content-length": length = "0", "transfer-encoding": encoding } = headers;
  return encoding !== undefined || length !== "0";
}
