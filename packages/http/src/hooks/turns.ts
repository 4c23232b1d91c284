import type { Socket } from "node:net";
import type { CaucusError } from "@caucus/base";
import type { TimeSlices } from "@caucus/node";
import type { ProbeLane } from "@caucus/server";
import type { FastifyInstance, FastifyRequest } from "fastify";
import { isProbe } from "./rate-limit.ts";

/**
 * H28: every request waits for its turn before anything else is done for it. Until then, not even
 * its body is read. A pipelined request first waits until the answers to the requests before it
 * have been sent. Call this before adding any hook that may answer, because refusing a request
 * costs time too.
 */
export function takeTurns(app: FastifyInstance, lane: ProbeLane, slices: TimeSlices): void {
  app.addHook("onRequest", (request, _reply, done) => {
    const begin = (): void =>
      lane.run(request.raw.socket, isProbe(request) ? "watching" : "ordinary", (refusal) => {
        // H94: whatever the request opened now would wait for a `close` that has come already.
        if (request.raw.socket.destroyed) return;
        if (refusal !== undefined) refusals.set(request, refusal);
        request.turnMs = Math.floor(slices.waitedMs);
        done();
      });
    const behind = pipelined.get(request.raw.socket);
    if (behind !== undefined) {
      behind.push(begin);
      return;
    }
    pipelined.set(request.raw.socket, []);
    begin();
  });
  app.addHook("onResponse", (request, _reply, done) => {
    const next = pipelined.get(request.raw.socket)?.shift();
    if (next === undefined) pipelined.set(request.raw.socket, undefined);
    else next();
    done();
  });
}

/**
 * Refuses requests that waited too long. Call this after the hooks that add headers to every
 * answer.
 */
export function refuseLateRequests(app: FastifyInstance): void {
  app.addHook("onRequest", (request, _reply, done) => done(refusals.get(request)));
}

const refusals = new WeakMap<FastifyRequest, CaucusError>();

/** For each connection, the pipelined requests waiting for the current one. */
const pipelined = new WeakMap<Socket, (() => void)[] | undefined>();
