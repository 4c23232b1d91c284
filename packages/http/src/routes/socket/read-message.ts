/** Reads what clients send to `/api/socket`, and says what is wrong with it. */
import {
  RENEWED_PER_MESSAGE_MAX,
  SOCKET_ID_CHARACTERS_MAX,
  type SocketRequest,
  socketRequestSchemas,
} from "@caucus/api";
import { invalid, nameType, quote } from "@caucus/server/http";
import type { FastifyRequest } from "fastify";
import { formatSchemaErrors } from "../../errors/schema-error.ts";

const KINDS = Object.keys(socketRequestSchemas);

/**
 * `upgrade`: the request that opened the socket. It knows how this server checks schemas.
 * @throws CaucusError `invalid_argument`
 */
export function readMessage(message: unknown, upgrade: FastifyRequest): SocketRequest {
  if (!isObject(message)) throw invalid(`a message must be an object, not ${nameType(message)}`);
  const { kind } = message;
  if (!isKind(kind)) {
    // Quote only text: whatever else is there may be nested too deeply for that.
    const found = typeof kind === "string" ? quote(kind) : nameType(kind);
    throw invalid(`kind must be one of ${KINDS.join(", ")}, not ${found}`);
  }
  const isValid = upgrade.compileValidationSchema(socketRequestSchemas[kind]);
  if (!isValid(message)) throw invalid(formatSchemaErrors(isValid.errors ?? [], "message").message);
  const request = message as unknown as SocketRequest;
  if (request.kind === "renew") {
    const { length } = request.leases;
    checkLength(length, RENEWED_PER_MESSAGE_MAX, "leases must have", "ids");
  } else checkLength(request.id.length, SOCKET_ID_CHARACTERS_MAX, "id must have", "characters");
  return request;
}

/** The id in a message that may be wrong otherwise, so that its sender recognizes the answer. */
export function idIn(message: unknown): string | null {
  const id = isObject(message) ? message["id"] : undefined;
  return typeof id === "string" && id.length <= SOCKET_ID_CHARACTERS_MAX ? id : null;
}

function isObject(message: unknown): message is Readonly<Record<string, unknown>> {
  return typeof message === "object" && message !== null && !Array.isArray(message);
}

function isKind(kind: unknown): kind is SocketRequest["kind"] {
  return typeof kind === "string" && KINDS.includes(kind);
}

function checkLength(length: number, max: number, subject: string, unit: string): void {
  if (length >= 1 && length <= max) return;
  throw invalid(`${subject} 1 to ${max} ${unit}, not ${length}`);
}
