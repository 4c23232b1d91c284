import { Readable } from "node:stream";
import { CaucusError } from "@caucus/base";
import type { Server } from "@caucus/server";
import type { FastifyInstance, FastifyRequest, RouteOptions } from "fastify";
import type { Measure } from "../hooks/http-series.ts";
import { callOf } from "./calls.ts";

type Auditor = NonNullable<Server["auditor"]>;

/** The answer or the error of each request that gets a line. */
const results = new WeakMap<FastifyRequest, unknown>();

/** Tells the auditor of the routes that need a right. Call this before they are registered. */
export function auditRequests(app: FastifyInstance, auditor: Auditor, measure: Measure): void {
  app.addHook("onRoute", (route) => {
    const { access } = route;
    const level = access === "public" ? undefined : auditor.levelOf(access);
    if (level !== undefined) followAnswer(route, measure);
    if (level !== "admin") return;
    // The input has passed its schema, and none of these routes takes values of keys.
    const attempt = (request: FastifyRequest): Promise<void> =>
      auditor.attempt(callOf(request), {
        input: Object.assign({}, request.params, { body: request.body }),
      });
    route.preHandler = [attempt, route.preHandler ?? []].flat();
  });
}

/** The request is recorded in `onSend`, so that a client can't avoid its line by leaving, or by not reading. */
function followAnswer(route: RouteOptions, measure: Measure): void {
  const answered: typeof route.preSerialization = (request, _reply, answer, done) => {
    if (!results.has(request)) results.set(request, answer);
    done(null, answer);
  };
  const failed: typeof route.onError = (request, _reply, thrown, done) => {
    if (thrown instanceof CaucusError) results.set(request, thrown);
    done();
  };
  const sent: typeof route.onSend = (request, reply, payload, done) => {
    const status = reply.statusCode;
    const { key } = Object(request.query) as Record<string, unknown>;
    const gossipKey = typeof key === "string" ? key : undefined;
    const result = results.get(request);
    measure(
      reply,
      { status, isSuccess: status < 400, gossipKey, result },
      payload instanceof Readable && !reply.hasHeader("content-length"),
    );
    done(null, payload);
  };
  route.preSerialization = [route.preSerialization ?? [], answered].flat();
  route.onError = [route.onError ?? [], failed].flat();
  route.onSend = [sent, route.onSend ?? []].flat();
}

/** Records a step. With `attempted`, it rejects if the request must not go on. */
export type RecordStep = (outcome: "attempted" | "allowed" | "denied" | "failed") => Promise<void>;

/** For a public route, which judges its caller itself. */
export function stepRecorder(
  auditor: Auditor | undefined,
  request: FastifyRequest,
  details: object,
): RecordStep {
  const call = callOf(request);
  return async (outcome) => {
    if (outcome === "attempted") await auditor?.attempt(call, details);
    else auditor?.record("admin", call, outcome, details);
  };
}
