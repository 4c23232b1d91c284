import { watchSchema } from "@caucus/api";
import { onKeys } from "@caucus/node";
import type { FastifyReply, FastifyRequest } from "fastify";
import { problemOfThrown, sendProblem } from "../../errors/problem.ts";
import type { MemoryRoom } from "../../hooks/memory-room.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";
import { beginStream, EventStream, STREAM_HEADERS } from "./event-stream.ts";
import { COMPACTED_ID, watchOfQuery } from "./watch-input.ts";
import { unavailableText } from "./watch-text.ts";

/** After how long, in ms, a browser asks again if a node could not serve its watch. */
const RETRY_MS = 5_000;

/** Connections of clients that follow something until they or the server end it. */
export interface OpenStreams {
  /** Ends them all, because the server stops. */
  close(): void;
}

/** `GET /api/watch`, as Server-Sent Events. */
export function registerWatchRoutes(app: TypedApp, room: MemoryRoom): OpenStreams {
  const streams = new Set<EventStream>();
  app.route({
    method: "GET",
    url: "/api/watch",
    access: "credential",
    schema: watchSchema,
    exposeHeadRoute: false,
    errorHandler: (thrown, request, reply) => answerFailure(thrown, request, reply),
    handler: async (request, reply) => {
      const lastEventId = request.headers["last-event-id"];
      if (lastEventId === COMPACTED_ID) return reply.code(204).send();
      const wanted = watchOfQuery(request.query, lastEventId);
      const { caller, raw } = request;
      await caller.require([onKeys("read", wanted.range)]);
      // H94: the client may have gone meanwhile.
      if (raw.socket.destroyed) return reply.hijack();
      const stream = new EventStream(reply.raw, room);
      const watch = caller.keyValues.watch(wanted, stream);
      beginStream(reply);
      streams.add(stream);
      reply.raw.on("close", () => streams.delete(stream));
      stream.begin(watch);
      return reply;
    },
  });
  return {
    close() {
      for (const stream of streams) stream.close();
    },
  };
}

/**
 * H52: an error status would keep a browser from ever trying again. So what can change is told
 * within a stream, which then ends. Wrong input still gets its 4xx.
 */
function answerFailure(
  thrown: unknown,
  request: FastifyRequest,
  reply: FastifyReply,
): FastifyReply {
  const problem = problemOfThrown(thrown, request.routeOptions.bodyLimit);
  // `EventSource` can't send a token, so whoever has sent one understands a status.
  const isPassing =
    problem.status >= 500 || (problem.status === 429 && !request.headers.authorization);
  if (!isPassing) return sendProblem(reply, problem);
  const { event } = unavailableText(problem.detail);
  return reply.code(200).headers(STREAM_HEADERS).send(`retry: ${RETRY_MS}\n${event.toString()}`);
}
