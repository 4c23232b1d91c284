import type { ServerResponse } from "node:http";
import type { WatchOutlet } from "@caucus/server";
import type { FastifyReply } from "fastify";
import { textOfEnd, textOfMessage } from "./watch-text.ts";

/** Writes the messages of a watch as Server-Sent Events. */
export function eventOutlet(response: ServerResponse): WatchOutlet {
  return {
    isBusy: () => response.writableNeedDrain,
    encode: encodeEvent,
    send: (_message, bytes, taken) => void response.write(bytes, taken),
    sendJoined: ({ whole }, taken) => void response.write(whole, taken),
    end: (reason) => void response.end(textOfEnd(reason).event),
  };
}

const encodeEvent: WatchOutlet["encode"] = (message) => textOfMessage(message).event;

export const STREAM_HEADERS = {
  "content-type": "text/event-stream; charset=utf-8",
  "cache-control": "no-store",
  // Asks proxies such as nginx not to hold messages back.
  "x-accel-buffering": "no",
} as const;

/** Writes the head of a stream of Server-Sent Events. Write its messages to `reply.raw`. */
export function beginStream(reply: FastifyReply): void {
  reply.hijack();
  for (const [name, value] of Object.entries(reply.getHeaders())) {
    if (value !== undefined) reply.raw.setHeader(name, value);
  }
  reply.raw.writeHead(200, STREAM_HEADERS);
}
