/** One call through the JSON gateway: a POST whose body and answer are messages as JSON. */
import { type IncomingMessage, type ServerResponse, STATUS_CODES } from "node:http";
import type { Socket } from "node:net";
import {
  create,
  type DescMessage,
  fromBinary,
  fromJson,
  type JsonObject,
  type MessageShape,
  toBinary,
  toJson,
} from "@bufbuild/protobuf";
import { CaucusError } from "@caucus/base";
import type { MemoryBudget } from "@caucus/server";
import { type Encoded, type Exchange, sizeOf } from "../calls/exchange.ts";
import type { Method } from "../calls/method.ts";
import { etcdError, Status } from "../calls/status.ts";
import { CloseListeners, writeInPieces } from "./answer-writer.ts";
import { JsonFraming } from "./framings.ts";
import { bearerIn, REQUEST_SLACK_BYTES } from "./grpc-exchange.ts";
import { RequestReader } from "./request-reader.ts";

const JSON_TYPE = { "content-type": "application/json" };

/** A larger answer is turned into JSON piece by piece, as its client reads. */
const WHOLE_BYTES_MAX: number = 64 * 1_024;

export interface GatewayLimits {
  readonly budget: MemoryBudget;
  readonly requestBytesMax: number;
}

export class GatewayExchange implements Exchange {
  readonly transport = "gateway";
  readonly socket: Socket;
  readonly bearer: string | undefined;
  readonly wantsLeader: boolean;
  readonly timeoutMs: undefined;
  readonly #response: ServerResponse;
  readonly #reader: RequestReader;
  readonly #requestBytesMax: number;
  readonly #isStream: boolean;
  readonly #closed = new CloseListeners();
  #isOpen = true;
  #hasRead = false;

  constructor(
    request: IncomingMessage,
    response: ServerResponse,
    { about }: Method,
    { budget, requestBytesMax }: GatewayLimits,
  ) {
    const { headers, socket } = request;
    this.socket = socket;
    this.bearer = bearerIn(headers.authorization ?? headers["grpc-metadata-token"]);
    this.wantsLeader = headers["grpc-metadata-hasleader"] === "true";
    this.#response = response;
    this.#requestBytesMax = requestBytesMax;
    this.#isStream = about.methodKind !== "unary";
    const framing = new JsonFraming(2 * (requestBytesMax + REQUEST_SLACK_BYTES));
    this.#reader = new RequestReader(request, framing, socket, budget);
    response.on("close", () => {
      this.#isOpen = false;
      this.#reader.close();
      this.#closed.call();
    });
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  get isBusy(): boolean {
    return this.#response.writableNeedDrain;
  }

  async read<Schema extends DescMessage>(
    schema: Schema,
  ): Promise<MessageShape<Schema> | undefined> {
    const bytes = await this.#reader.read();
    const isFirst = !this.#hasRead;
    this.#hasRead = true;
    if (!this.#isOpen) return undefined;
    // An empty body is an empty request.
    if (bytes === undefined) return isFirst ? create(schema) : undefined;
    const message = parse(schema, bytes);
    const max = this.#requestBytesMax;
    if (bytes.length > max && toBinary(schema, message).length > max)
      throw etcdError("request is too large");
    return message;
  }

  /** Clients in Python parse each chunk, so a message is exactly one write. */
  send(schema: DescMessage, message: Encoded, taken?: () => void): void {
    if (!this.#isOpen) {
      if (taken !== undefined) setImmediate(taken);
      return;
    }
    if (!this.#response.headersSent) this.#response.writeHead(200, JSON_TYPE);
    const result = jsonOf(schema, Buffer.concat(message));
    this.#response.write(`${JSON.stringify({ result })}\n`, taken);
  }

  answer(schema: DescMessage, message: Encoded, taken?: (bytes: number) => void): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    if (sizeOf(message) <= WHOLE_BYTES_MAX) {
      this.#sendWhole(200, jsonOf(schema, Buffer.concat(message)));
      return;
    }
    this.#response.writeHead(200, JSON_TYPE);
    // Base64 has four bytes for three.
    const left = taken && ((bytes: number): void => taken(Math.floor(0.75 * bytes)));
    writeInPieces(this.#response, jsonPieces(schema, message), left, () => this.#response.end());
  }

  /** Errors have the fields of all versions of etcd, because each client knows only some. */
  end(status?: Status): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#reader.close();
    if (status === undefined) {
      this.#response.end();
      return;
    }
    const { code, httpStatus, message } = status;
    const http = { http_code: httpStatus, http_status: STATUS_CODES[httpStatus] };
    const body = this.#isStream
      ? { error: { code, grpc_code: code, message, ...http } }
      : { error: message, code, message };
    if (this.#response.headersSent) this.#response.end(`${JSON.stringify(body)}\n`);
    else this.#sendWhole(httpStatus, body);
  }

  turnAway(status: Status): void {
    this.end(status);
  }

  onClose(closed: () => void): void {
    this.#closed.add(closed);
  }

  #sendWhole(httpStatus: number, body: object): void {
    const text = JSON.stringify(body);
    const headers = { ...JSON_TYPE, "content-length": Buffer.byteLength(text) };
    this.#response.writeHead(httpStatus, headers).end(text);
  }
}

/** Matches a string, or an integer that a double can't hold. */
const STRING_OR_LONG = /"[^"\\]*(?:\\.[^"\\]*)*"|(?<![\d.eE+-])-?\d{16,}(?![\d.eE])/g;

function parse<Schema extends DescMessage>(schema: Schema, bytes: Buffer): MessageShape<Schema> {
  try {
    // The ids of leases and members have 64 bits, and must not be rounded.
    const text = bytes
      .toString()
      .replace(STRING_OR_LONG, (token) => (token.startsWith('"') ? token : `"${token}"`));
    const json = JSON.parse(text) as JsonObject;
    refuseUnknownEnums(schema, json);
    return fromJson(schema, json, { ignoreUnknownFields: true });
  } catch (thrown) {
    throw new Status(
      "invalidArgument",
      `caucus: ${CaucusError.from(thrown).message.slice(0, 300)}`,
    );
  }
}

/** The library skips these together with unknown fields, and a comparison would become `EQUAL`. */
function refuseUnknownEnums(schema: DescMessage, json: unknown): void {
  for (const field of schema.fields) {
    const given = Object(json) as Record<string, unknown>;
    for (const value of [given[field.name] ?? given[field.jsonName] ?? []].flat()) {
      if (field.message !== undefined) refuseUnknownEnums(field.message, value);
      const names = field.enum?.values.map(({ name }) => name);
      if (names === undefined || typeof value !== "string" || names.includes(value)) continue;
      const allowed = `one of ${names.join(", ")}`;
      throw new Error(
        `${field.name} must be ${allowed}, not ${JSON.stringify(value.slice(0, 50))}`,
      );
    }
  }
}

function jsonOf(schema: DescMessage, bytes: Uint8Array): JsonObject {
  return toJson(schema, fromBinary(schema, bytes), { useProtoFieldName: true }) as JsonObject;
}

/** The pieces of a range are messages by themselves: one with all other fields, and pages of `kvs`. */
function* jsonPieces(schema: DescMessage, [first, ...pages]: Encoded): Generator<Uint8Array> {
  const head = JSON.stringify(jsonOf(schema, first ?? new Uint8Array(0)));
  yield Buffer.from(pages.length === 0 ? head : `${head.slice(0, -1)},"kvs":[`);
  for (const [place, page] of pages.entries()) {
    const items = JSON.stringify(jsonOf(schema, page)["kvs"]).slice(1, -1);
    yield Buffer.from(items + (place < pages.length - 1 ? "," : "]}"));
  }
}
