/** Long answers over HTTP and the relay. */
import { Socket } from "node:net";
import { Readable } from "node:stream";
import { bytesIn, type Recipient } from "../answers/answer-memory.ts";
import type { LongAnswer } from "../answers/long-answers.ts";
import { roomWaitMs, SMALL_ANSWER_BYTES } from "./answer-room.ts";
import type { RouteReply } from "./exchange.ts";

export function recipientOf(reply: RouteReply): Recipient {
  const { raw, request } = reply;
  const { socket } = request.raw;
  const listeners: (() => void)[] = [];
  let isClosed = raw.closed || socket.destroyed;
  const close = (): void => {
    isClosed = true;
    if (socket instanceof Socket)
      socket.off("close", close).setMaxListeners(socket.getMaxListeners() - 1);
    raw.off("close", close);
    for (const closed of listeners.splice(0)) closed();
  };
  if (!isClosed) {
    raw.once("close", close);
    // Node.js emits no event for a pipelined answer whose turn never came.
    if (socket instanceof Socket)
      socket.setMaxListeners(socket.getMaxListeners() + 1).once("close", close);
  }
  return {
    socket,
    standing: request.standing,
    waitMs: roomWaitMs(reply),
    onClose: (closed) => void (isClosed ? closed() : listeners.push(closed)),
  };
}

/** If a part can't be read, the answer breaks off. */
export function sendLong(reply: RouteReply, answer: LongAnswer): RouteReply {
  const { pieces, rest } = answer.built;
  if (rest === undefined) {
    const bytes = bytesIn(pieces);
    if (bytes <= SMALL_ANSWER_BYTES) return reply.send(Buffer.concat(pieces));
    reply.header("content-length", bytes);
  }
  return reply.send(Readable.from(answer.parts(), { objectMode: false, highWaterMark: 1 }));
}
