import { watchSchema } from "@caucus/api";
import { onKeys } from "@caucus/node";
import type { Server } from "@caucus/server";
import { ON_KEY, problemOfThrown, sendProblem } from "@caucus/server/http";
import type { FastifyReply, FastifyRequest } from "fastify";
import type { TypedApp } from "../../schemas/schema-types.ts";
import { beginStream, eventOutlet, STREAM_HEADERS } from "./event-stream.ts";
import { COMPACTED_ID, watchOfQuery } from "./watch-input.ts";
import { openingText, unavailableText } from "./watch-text.ts";

/** After how long, in ms, a browser asks again if a node could not serve its watch. */
const RETRY_MS = 5_000;

/** The same if its connection has ended. */
export const RECONNECT_MS = 1_000;

/** `GET /api/watch`, as Server-Sent Events. */
export function registerWatchRoutes(app: TypedApp, server: Server): void {
  app.route({
    method: "GET",
    url: "/api/watch",
    ...ON_KEY,
    kind: "stream",
    schema: watchSchema,
    exposeHeadRoute: false,
    errorHandler: (thrown, request, reply) => answerFailure(thrown, request, reply),
    handler: async (request, reply) => {
      const lastEventId = request.headers["last-event-id"];
      if (lastEventId === COMPACTED_ID) return reply.code(204).send();
      const wanted = watchOfQuery(request.query, lastEventId);
      const { caller, context, raw } = request;
      await caller.require([onKeys("read", wanted.range)]);
      // H94: the client may have gone meanwhile.
      if (!context.isOpen) return reply.hijack();
      const stream = server.watch(caller, wanted, raw.socket, {
        ...eventOutlet(reply.raw),
        context,
      });
      beginStream(reply);
      context.onClose(() => stream.close());
      reply.raw.write(openingText(RECONNECT_MS, stream.watch.position));
      // The first mark tells the client that it is up to date.
      stream.watch.mark();
      // The client then comes back, or goes elsewhere. A revocation is told by the watch itself.
      context.onEnd(() => {
        stream.close();
        reply.raw.end();
      });
      return reply;
    },
  });
}

/**
 * H52: an error status would keep a browser from ever trying again. So what can change is told
 * within a stream, which then ends. Wrong input still gets its 4xx.
 */
export function answerFailure(
  thrown: unknown,
  request: FastifyRequest,
  reply: FastifyReply,
): FastifyReply {
  const problem = problemOfThrown(thrown, request.routeOptions.bodyLimit);
  // `EventSource` can't send a token, so whoever has sent one understands a status.
  const isPassing =
    problem.status >= 500 || (problem.status === 429 && !request.headers.authorization);
  if (!isPassing) return sendProblem(reply, problem);
  return reply.code(200).headers(STREAM_HEADERS).send(streamOfFailure(problem.detail));
}

/** H52: the whole response to a watch whose connection finds no room. Undefined for any other request. */
export function refusalOfWatch(firstBytes: Buffer, limit: string): string | undefined {
  const request = firstBytes.toString("latin1");
  if (!/^GET \/api(\/registry)?\/watch[ ?]/.test(request)) return undefined;
  // A page of another origin may not read this response. Its browser would give up, but not after silence.
  if (/\r\norigin:/i.test(request)) return "";
  const body = streamOfFailure(`overloaded: ${limit}`);
  const headers = {
    ...STREAM_HEADERS,
    "retry-after": 1,
    "content-length": Buffer.byteLength(body),
    connection: "close",
  };
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
  return `HTTP/1.1 200 OK\r\n${lines.join("")}\r\n${body}`;
}

function streamOfFailure(reason: string): string {
  return `retry: ${RETRY_MS}\n${unavailableText(reason).event.toString()}`;
}
