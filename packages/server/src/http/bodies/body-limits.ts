/**
 * Limits the size of request bodies. A large one stays unread until it has its memory: as much as its
 * `Content-Length` says or, without one, as its route allows.
 */
import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { errorCodes, type FastifyInstance, type FastifyRequest } from "fastify";
import { withoutReading } from "../../limits/bulk-reading.ts";

/** Bodies up to this size are not counted: the number of connections already bounds their total. */
export const SMALL_BODY_BYTES: number = 32 * 1024;

/** The connections whose current body has had to wait for memory. */
const heldBack = new WeakSet<Socket>();

/** Whether a request that is late has waited for this node: for memory, or for its turn to be read. */
export function wasHeldBack(socket: Socket): boolean {
  return heldBack.has(socket) || socket.readableLength > 0;
}

/** Like `Reservation.hold`. The wait leaves the body a third of its request's time to arrive. */
export function holdBody(request: FastifyRequest, bytes: number): Promise<void> | undefined {
  const { context, server } = request;
  const { socket } = request.raw;
  const untilMs = context.arrivedMs + (2 * server.server.requestTimeout) / 3;
  const held = context.body.hold(bytes, context.memoryWaitMs(untilMs - performance.now()));
  if (held === undefined) return undefined;
  heldBack.add(socket);
  request.raw.once("end", () => heldBack.delete(socket));
  return withoutReading(socket, held);
}

/**
 * H31, H33: Node still reads the rest of a body that is refused, and drops it, because a client that is
 * cut off while sending would not see the answer. Call this before the routes are registered.
 */
export function limitBodies(app: FastifyInstance): void {
  app.addHook("preParsing", (request, _reply, _payload, done) => {
    const bytes = Number(request.headers["content-length"] ?? 0);
    if (bytes <= SMALL_BODY_BYTES) return done();
    if (bytes > request.routeOptions.bodyLimit)
      return done(new errorCodes.FST_ERR_CTP_BODY_TOO_LARGE());
    const held = holdBody(request, bytes);
    if (held === undefined) done();
    else held.then(() => done(), done);
  });
}

/** Whether the headers of a request announce a body. */
export function hasBody({ headers }: Pick<IncomingMessage, "headers">): boolean {
  const { "content-length": length = "0", "transfer-encoding": encoding } = headers;
  return encoding !== undefined || length !== "0";
}
