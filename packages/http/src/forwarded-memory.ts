/** H84: the long responses that an agent passes on count to its memory. */
import { Readable } from "node:stream";
import {
  type ForwardedRequest,
  type Forwarder,
  isEventStream,
  type MemberAnswer,
} from "@caucus/agent";
import { type RequestContext, unsentBytes } from "@caucus/server";

/** As at a member, a response of up to this size never waits behind slow downloads. */
const SHORT_BYTES: number = 64 * 1_024;
/** Watches leave the rest to downloads, and to the garbage of those that are cut. */
const WATCHES_PART: number = 1 / 3;

/**
 * Forwards a request, and returns its answer once there is memory for it. A read waits without its response, and is
 * then sent again. Any other request can't be repeated, so its response counts whatever the limits say.
 */
export async function forwardWithinBudget(
  context: RequestContext,
  forwarder: Forwarder,
  request: ForwardedRequest,
): Promise<MemberAnswer | undefined> {
  const onTunnel = (source: Readable): void => countWhileBehind(context, source);
  let answer = await forwarder.forward(request.isWebSocket ? { ...request, onTunnel } : request);
  if (answer?.body instanceof Readable && !isDownload(answer))
    countWhileBehind(context, answer.body);
  if (!isDownload(answer)) return answer;
  const reservation = context.reservation("downloads");
  if (request.isRead && !request.hasBody && !reservation.tryHold(1)) {
    const body = await wholeIfShort(answer.body);
    if (body !== undefined) return { ...answer, body };
    await reservation.hold(1, context.memoryWaitMs());
    answer = await forwarder.repeat(request);
    if (!isDownload(answer)) return answer;
  }
  // Only a response that waits for its client is unread. Otherwise, it waits for the member.
  const { body } = answer;
  const count = (): void => reservation.resize(1, body.isPaused());
  body.on("pause", count).on("resume", count);
  count();
  return answer;
}

/**
 * A watch has buffers only while its client is behind, so it counts only then. It can't wait for a place with full
 * buffers. Without one it is cut, and its client resumes where it was.
 */
function countWhileBehind(context: RequestContext, source: Readable): void {
  const reservation = context.reservation("downloads");
  let nextLook: NodeJS.Timeout | undefined;
  const count = (): void => {
    clearTimeout(nextLook);
    // A large event also pauses the source, although the system takes it within the same tick.
    const isBehind = source.isPaused() && context.connection.writableLength > 0;
    if (!isBehind) reservation.giveBack();
    // TLS reports a write only in the next turn, and begins the next one then.
    else if (unsentBytes(context.connection) === 0) nextLook = setTimeout(count, 1).unref();
    else if (reservation.size > 0 || reservation.tryGrow(1, WATCHES_PART)) reservation.send(1);
    else for (const stream of [context.connection, source]) stream.destroy();
  };
  source.on("pause", () => process.nextTick(count)).on("resume", count);
}

function isDownload(answer: MemberAnswer | undefined): answer is MemberAnswer & { body: Readable } {
  return answer?.body instanceof Readable && !isEventStream(answer.headers["content-type"]);
}

/** Destroys a body that is longer. */
async function wholeIfShort(body: Readable): Promise<Buffer | undefined> {
  const pieces: Buffer[] = [];
  let bytes = 0;
  for await (const piece of body as AsyncIterable<Buffer>) {
    bytes += piece.length;
    if (bytes > SHORT_BYTES) return undefined;
    pieces.push(piece);
  }
  return Buffer.concat(pieces);
}
