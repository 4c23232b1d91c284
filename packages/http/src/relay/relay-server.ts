/** H181: a member's end of the relays. It takes their connections, and the request of each call. */

import type { Socket } from "node:net";

import {
  decodeRelayedRequest,
  RELAY_MESSAGE_BYTES_MAX,
  RELAY_METHOD,
  RELAY_PATH,
  RELAY_PROTOCOL,
} from "@caucus/agent";
import { MEMORY } from "@caucus/base";
import { type CallStream, ERRORS, GrpcConnection, pacerOf } from "@caucus/grpc";
import { drainOf } from "@caucus/server";
import { problemOf, sendProblem } from "@caucus/server/http";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import type { RelayStream } from "./relay-stream.ts";
import { RelayedRequests, type RelayParts } from "./relayed-requests.ts";

/** About what a call takes apart from its request. */
const CALL_BYTES = 1_024;
/** Of a request without its body. It bounds the memory of a wait, and has room for a long JWT. */
const HEAD_BYTES_MAX: number = 8 * 1_024;

const KEEP_ALIVE = { intervalMs: 60_000, timeoutMs: 30_000, slackMs: 2_000 } as const;
const SWITCH = `HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: ${RELAY_PROTOCOL}\r\n\r\n`;

export class RelayServer {
  readonly #parts: RelayParts;
  readonly #requests: RelayedRequests;
  readonly #open = new Set<GrpcConnection>();
  /** The size of each call that has not shown a valid credential, oldest first. */
  readonly #unproved = new Map<CallStream, number>();
  #unprovedBytes = 0;

  /** Call this before the routes are registered. */
  constructor(app: FastifyInstance, parts: RelayParts) {
    this.#parts = parts;
    this.#requests = new RelayedRequests(app, parts, (stream) => this.#forget(stream));
    parts.server.stopping.addEventListener("abort", () => {
      for (const connection of this.#open) connection.drain();
    });
  }

  /** Returns the reply if the request has asked for a relay. */
  upgrade(
    { raw: { socket, url }, ws }: FastifyRequest,
    reply: FastifyReply,
  ): FastifyReply | undefined {
    if (!ws || url !== RELAY_PATH) return undefined;
    const { connections, server } = this.#parts;
    if (server.stopping.aborted || !connections.admitAgent(socket))
      return sendProblem(reply, problemOf("overloaded", "this member takes no further relay now"));
    reply.hijack().raw.detachSocket(socket);
    socket.setTimeout(0).write(SWITCH);
    const connection: GrpcConnection = new GrpcConnection(socket, {
      pacer: pacerOf("relays"),
      keepAlive: KEEP_ALIVE,
      // The limits on calls are for all relays together.
      streamsMax: Number.POSITIVE_INFINITY,
      accept: (stream, headers) => {
        if (headers.get(":path") === RELAY_METHOD) this.#receive(socket, stream);
        else stream.reset(ERRORS.refusedStream);
      },
      closed: () => this.#open.delete(connection),
    });
    this.#open.add(connection);
    drainOf(socket)?.on("drain", () => connection.drain());
    return reply;
  }

  /** `refusedStream` tells the agent that nothing has been done, and that it should use HTTP. */
  #receive(socket: Socket, stream: CallStream): void {
    let served: RelayStream | undefined;
    this.#count(stream, CALL_BYTES);
    stream.listen({
      reserve: (bytes) => {
        if (bytes <= RELAY_MESSAGE_BYTES_MAX) this.#count(stream, bytes);
        else stream.reset(ERRORS.refusedStream);
        return stream.isOpen;
      },
      message: (bytes) => {
        stream.stopReading();
        const opened = decodeRelayedRequest(bytes);
        if (opened !== undefined && bytes.length - opened.body.length <= HEAD_BYTES_MAX)
          served = this.#requests.serve(socket, stream, opened.head, opened.body);
        if (served === undefined) stream.reset(ERRORS.refusedStream);
      },
      ended: () => stream.reset(ERRORS.refusedStream),
      closed: () => {
        this.#forget(stream);
        served?.close();
      },
    });
  }

  /**
   * Anybody can open a relay, and then leave requests incomplete or refusals unread. When such calls
   * take too much memory together, the oldest is reset.
   */
  #count(stream: CallStream, bytes: number): void {
    this.#unproved.set(stream, (this.#unproved.get(stream) ?? 0) + bytes);
    this.#unprovedBytes += bytes;
    if (this.#unprovedBytes <= MEMORY.backlog) return;
    for (const oldest of this.#unproved.keys()) {
      // Finding the first entry of a map passes the deleted ones, so many calls go at once.
      if (this.#unprovedBytes <= 0.99 * MEMORY.backlog) return;
      this.#forget(oldest);
      oldest.reset(ERRORS.refusedStream);
    }
  }

  #forget(stream: CallStream): void {
    this.#unprovedBytes -= this.#unproved.get(stream) ?? 0;
    this.#unproved.delete(stream);
  }
}
