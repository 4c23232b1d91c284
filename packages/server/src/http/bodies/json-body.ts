import { isUtf8 } from "node:buffer";
import type { IncomingMessage } from "node:http";
import { CaucusError, type Scheduler } from "@caucus/base";
import type { FastifyInstance, FastifyRequest } from "fastify";
import { JsonBounds } from "./json-bounds.ts";
import { receiveBody } from "./receive-body.ts";

/** Changes the text before it is parsed. */
type Prepare = (json: string) => string;

/** Parses strict UTF-8 as JSON. An empty body gives `undefined`. */
function parseJsonBody(bytes: Buffer, prepare: Prepare): unknown {
  if (bytes.length === 0) return undefined;
  if (!isUtf8(bytes)) {
    throw new CaucusError("invalid_argument", "the body is not UTF-8");
  }
  try {
    return JSON.parse(prepare(bytes.toString("utf8")));
  } catch (cause) {
    throw new CaucusError("invalid_argument", `the body is not JSON: ${describeSyntax(cause)}`, {
      cause,
    });
  }
}

/** Reads a body that has arrived whole, as {@link acceptAnyBodyAsJson} would. */
export function readJsonBody(bytes: Buffer, prepare: Prepare = (json) => json): unknown {
  const problem = new JsonBounds().take(bytes);
  if (problem !== undefined) throw new CaucusError("invalid_argument", problem);
  return parseJsonBody(bytes, prepare);
}

/** Leaves out the text that V8 quotes around the error: values do not belong in errors or logs. */
function describeSyntax(thrown: unknown): string {
  const message = thrown instanceof Error ? thrown.message : String(thrown);
  const position = /position (\d+)/.exec(message);
  if (position !== null) return `unexpected character at position ${position[1]}`;
  return /end of JSON/i.test(message) ? "unexpected end" : "unexpected character";
}

/** For the canonical API: accepts `application/json` bodies only. */
export function acceptJsonBodies(app: FastifyInstance, slices: Scheduler): void {
  app.removeAllContentTypeParsers();
  app.addContentTypeParser("application/json", receiverOf(slices));
}

/**
 * For dialects: parses every body as JSON, whatever its content type, because `curl -d` declares
 * every body as form data.
 */
export function acceptAnyBodyAsJson(
  app: FastifyInstance,
  slices: Scheduler,
  prepare?: Prepare,
): void {
  app.removeAllContentTypeParsers();
  app.addContentTypeParser("*", receiverOf(slices, prepare));
}

type JsonReceiver = (
  request: FastifyRequest,
  payload: IncomingMessage,
  done: (error: Error | null, body?: unknown) => void,
) => void;

function receiverOf(slices: Scheduler, prepare: Prepare = (json) => json): JsonReceiver {
  return (request, payload, done) => {
    receiveBody(request, payload, { isJson: true, slices }, (error, bytes) => {
      if (bytes === undefined) done(error);
      else parseInto(bytes, prepare, done);
    });
  };
}

function parseInto(
  bytes: Buffer,
  prepare: Prepare,
  done: (error: Error | null, body?: unknown) => void,
): void {
  let body: unknown;
  try {
    body = parseJsonBody(bytes, prepare);
  } catch (error) {
    done(error as Error);
    return;
  }
  done(null, body);
}
