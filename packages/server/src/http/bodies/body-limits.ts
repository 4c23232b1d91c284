/**
 * Limits the size of request bodies. A large one stays unread until it has its memory: as much as its
 * `Content-Length` says or, without one, as its route allows.
 */
import type { IncomingMessage } from "node:http";
import { errorCodes, type FastifyInstance, type FastifyRequest } from "fastify";
import type { Budgets } from "../../memory/budgets.ts";
import type { Reservation } from "../../memory/reservation.ts";
import { reservationOf, roomWaitMs } from "../answer-room.ts";

/** Bodies up to this size are not counted: the number of connections already bounds their total. */
export const SMALL_BODY_BYTES: number = 32 * 1024;

/** The memory of one body. It is freed when the request ends. */
export interface BodyRoom {
  readonly reservation: Reservation;
  /** Like `Reservation.hold`, within the time of the request. */
  hold(bytes: number): Promise<void> | undefined;
}

const rooms = new WeakMap<IncomingMessage, BodyRoom>();

/** Undefined for bodies that are known to be small. */
export function bodyRoomOf(request: FastifyRequest): BodyRoom | undefined {
  return rooms.get(request.raw);
}

/**
 * H31, H33: Node still reads the rest of a body that is refused, and drops it, because a client that is
 * cut off while sending would not see the answer. Call this before the routes are registered.
 */
export function limitBodies(app: FastifyInstance, budgets: Budgets, waitMsMax: number): void {
  app.addHook("preParsing", (request, reply, _payload, done) => {
    const { "content-length": length, "transfer-encoding": encoding } = request.headers;
    const bytes = Number(length ?? 0);
    if (bytes <= SMALL_BODY_BYTES && encoding === undefined) return done();
    if (bytes > request.routeOptions.bodyLimit)
      return done(new errorCodes.FST_ERR_CTP_BODY_TOO_LARGE());
    const reservation = reservationOf(reply, budgets.of[request.standing].requests);
    const hold: BodyRoom["hold"] = (size) => reservation.hold(size, roomWaitMs(reply, waitMsMax));
    rooms.set(request.raw, { reservation, hold });
    const held = bytes > 0 ? hold(bytes) : undefined;
    if (held === undefined) done();
    else held.then(() => done(), done);
  });
}

/** Whether the headers of a request announce a body. */
export function hasBody({ headers }: Pick<IncomingMessage, "headers">): boolean {
  const { "content-length": length = "0", "transfer-encoding": encoding } = headers;
  return encoding !== undefined || length !== "0";
}
