import type { FastifyReply } from "fastify";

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
