import type { IncomingMessage } from "node:http";
import type { Scheduler } from "@caucus/base";
import type { FastifyInstance, FastifyRequest } from "fastify";
import { ArrivingBody } from "./arriving-body.ts";
import { holdBody, SMALL_BODY_BYTES } from "./body-limits.ts";

interface Receiving {
  /** Whether the body must keep within the limits of JSON. */
  readonly isJson: boolean;
  readonly slices: Scheduler;
}

/**
 * Receives a body within all limits. Reads even a refused one to its end: a client that is cut off
 * while sending would not see the answer.
 */
export function receiveBody(
  request: FastifyRequest,
  payload: IncomingMessage,
  { isJson, slices }: Receiving,
  done: (error: Error | null, bytes?: Buffer) => void,
): void {
  const { "content-length": length = "0" } = request.headers;
  const { context } = request;
  const body = new ArrivingBody({
    length: Number(length),
    bytesMax: request.routeOptions.bodyLimit,
    isJson,
  });
  payload.on("data", (piece: Buffer) => {
    const isLarge = body.bytes().length + piece.length > SMALL_BODY_BYTES;
    const { bodyLimit = 0 } = isLarge && body.refusal === undefined ? request.routeOptions : {};
    const held = bodyLimit > SMALL_BODY_BYTES ? holdBody(request, bodyLimit) : undefined;
    if (held === undefined) return body.add(piece);
    payload.pause().unshift(piece);
    void held.catch((error: Error) => body.refuse(error)).then(() => payload.resume());
  });
  payload.on("end", () => {
    const bytes = body.bytes();
    context.receivedBytes = bytes.length;
    if (bytes.length > SMALL_BODY_BYTES) context.body.resize(bytes.buffer.byteLength);
    const finish = (): void => {
      const { refusal } = body;
      if (refusal === undefined) done(null, bytes);
      else done(refusal);
    };
    if (bytes.length <= SMALL_BODY_BYTES) finish();
    else slices.runFor(context, "long", finish);
  });
  // The connection broke. No client waits for the answer, but Fastify must still end the request.
  // That takes a turn too, because thousands of connections can break at once.
  payload.on("error", (error) => {
    slices.run("ordinary", () => done(Object.assign(error, { statusCode: 400 })));
  });
}

/** For routes whose body is a value: accepts any bytes of any content type. */
export function acceptAnyBytes(app: FastifyInstance, slices: Scheduler): void {
  app.removeAllContentTypeParsers();
  app.addContentTypeParser("*", (request, payload, done) => {
    receiveBody(request, payload, { isJson: false, slices }, done);
  });
}
