import type { ServerResponse } from "node:http";
import type { KeyWatch, SinkState, WatchEnd, WatchMessage, WatchSink } from "@caucus/node";
import type { FastifyReply } from "fastify";
import type { MemoryRoom } from "../../hooks/memory-room.ts";
import { ROOM_RETRY_MS, SMALL_BYTES } from "./event-room.ts";
import { openingText, textOfEnd, textOfMessage } from "./watch-text.ts";

/** After how long, in ms, a browser comes back when its connection has ended. */
const RETRY_MS = 1_000;

/**
 * H51: one answer of `/api/watch`. What its client has not read stays within the buffer of its
 * connection and one message. The memory for large messages is shared by all watches.
 */
export class EventStream implements WatchSink {
  readonly #response: ServerResponse;
  readonly #room: MemoryRoom;
  #watch: KeyWatch | undefined;
  #retry: NodeJS.Timeout | undefined;

  constructor(response: ServerResponse, room: MemoryRoom) {
    this.#response = response;
    this.#room = room;
  }

  /** Begins the answer. Call this in the same turn in which the watch was opened. */
  begin(watch: KeyWatch): void {
    this.#watch = watch;
    this.#response.on("drain", () => watch.resume());
    this.#response.on("close", () => {
      clearTimeout(this.#retry);
      watch.close();
    });
    this.#response.write(openingText(RETRY_MS, watch.position));
    // The first mark tells the client that it is up to date.
    watch.mark();
  }

  tell(message: WatchMessage): SinkState {
    const text = textOfMessage(message).event;
    const { socket } = this.#response;
    if (text.length <= SMALL_BYTES || socket === null) {
      return this.#response.write(text) ? "ready" : "full";
    }
    if (this.#room.take(socket, text.length) !== undefined) {
      this.#retry = setTimeout(() => this.#watch?.resume(), ROOM_RETRY_MS);
      return "declined";
    }
    const isReady = this.#response.write(text, () => this.#room.giveBack(socket, text.length));
    return isReady ? "ready" : "full";
  }

  end(reason: WatchEnd): void {
    this.#response.write(textOfEnd(reason).event);
    this.#response.end();
  }

  /** Ends the answer because the server stops. The client then comes back, or goes elsewhere. */
  close(): void {
    this.#watch?.close();
    this.#response.end();
  }
}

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
