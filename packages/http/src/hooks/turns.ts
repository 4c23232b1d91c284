import type { Socket } from "node:net";
import type { CaucusError } from "@caucus/base";
import type { TimeSlices } from "@caucus/node";
import type { ProbeLane } from "@caucus/server";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { isProbe } from "./urgent-requests.ts";

declare module "fastify" {
  interface FastifyRequest {
    /** Set if it has waited too long for its turn. */
    tooLate: CaucusError | undefined;
  }
}

/**
 * H28: every request waits for its turn before anything else is done for it. Until then, not even
 * its body is read, and it is not refused, because that costs time too.
 */
export class Turns {
  readonly #lane: ProbeLane;
  readonly #slices: TimeSlices;
  /** For each connection, the requests that wait until the answers before theirs have been sent. */
  readonly #pipelined = new WeakMap<Socket, (() => void)[]>();

  constructor(app: FastifyInstance, lane: ProbeLane, slices: TimeSlices) {
    this.#lane = lane;
    this.#slices = slices;
    app.decorateRequest("tooLate");
  }

  /** Calls `begin` when it is the turn of the request, unless its client has gone by then. */
  take(request: FastifyRequest, isPipelined: boolean, begin: () => void): void {
    const { socket } = request.raw;
    if (isPipelined) {
      const waiting = this.#pipelined.get(socket) ?? [];
      waiting.push(() => this.take(request, false, begin));
      this.#pipelined.set(socket, waiting);
      return;
    }
    this.#lane.run(socket, isProbe(request) ? "watching" : "ordinary", (refusal) => {
      // H94: whatever the request opened now would wait for a `close` that has come already.
      if (socket.destroyed) return;
      request.tooLate = refusal;
      request.turnMs = Math.floor(this.#slices.waitedMs);
      begin();
    });
  }

  /** Call when an answer has been sent on a connection that has further requests. */
  passOn(socket: Socket): void {
    this.#pipelined.get(socket)?.shift()?.();
  }

  refuseLate({ tooLate }: FastifyRequest, reply: FastifyReply): FastifyReply | undefined {
    return tooLate && reply.send(tooLate);
  }
}
