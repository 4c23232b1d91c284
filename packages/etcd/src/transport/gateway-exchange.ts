/** One call through the JSON gateway: a POST whose body and answer are messages as JSON. */

import { IncomingMessage, STATUS_CODES } from "node:http";
import type { Socket } from "node:net";
import { create, type DescMessage, type MessageShape, toBinary } from "@bufbuild/protobuf";
import type { Scheduler } from "@caucus/base";
import { timeoutIn } from "@caucus/grpc";
import type { LongResponse, RequestContext, Write } from "@caucus/server";
import { type Encoded, type Exchange, sizeOf } from "../calls/exchange.ts";
import type { Method } from "../calls/method.ts";
import { etcdError, type Status } from "../calls/status.ts";
import { WatchResponseSchema } from "../generated/rpc_pb.ts";
import { JsonWriter, jsonPieces, parse, watchPieces, wholeFields } from "./gateway-json.ts";
import { GatewayMessages } from "./gateway-messages.ts";
import { bearerIn, REQUEST_SLACK_BYTES } from "./grpc-exchange.ts";
import type { PlainRequest, PlainResponse } from "./plain-http2.ts";
import { type RequestLimits, RequestReader } from "./request-reader.ts";

const JSON_TYPE = { "content-type": "application/json" };

const [RESULT_BEGIN, RESULT_END] = [Buffer.from('{"result":'), Buffer.from("}\n")];

/** A larger message is turned into JSON piece by piece. */
const WHOLE_BYTES_MAX: number = 64 * 1_024;

/** A client that reads has the status of a call that is cut within this time. */
const CUT_LINGER_MS = 250;

export class GatewayExchange implements Exchange {
  readonly transport = "gateway";
  readonly growth = 2;
  readonly socket: Socket;
  readonly bearer: string | undefined;
  readonly wantsLeader: boolean;
  readonly timeoutMs: number | undefined;
  endStatus: Status | undefined;
  readonly #response: PlainResponse;
  readonly #reader: RequestReader;
  readonly #requestBytesMax: number;
  readonly #isStream: boolean;
  readonly #slices: Scheduler;
  /** Writes that wait because the first of them is still being turned into JSON. True: it is done. */
  readonly #backlog: (() => boolean)[] = [];
  #context: RequestContext | undefined;
  #isOpen = true;
  #hasRead = false;
  #isWithinAnswer = false;

  constructor(
    request: PlainRequest,
    response: PlainResponse,
    { about }: Method,
    limits: RequestLimits,
  ) {
    const { headers, socket } = request;
    this.socket = socket;
    this.bearer = bearerIn(headers.authorization ?? headers["grpc-metadata-token"]);
    this.wantsLeader = headers["grpc-metadata-hasleader"] === "true";
    this.timeoutMs = timeoutIn(new Map([["grpc-timeout", String(headers["grpc-timeout"])]]));
    this.#response = response;
    this.#requestBytesMax = limits.requestBytesMax;
    this.#slices = limits.slices;
    this.#isStream = about.methodKind !== "unary";
    const bytesMax = 2 * (limits.requestBytesMax + REQUEST_SLACK_BYTES);
    const announced = Number(headers["content-length"] ?? 0);
    const messages = new GatewayMessages(request, bytesMax, announced, () => this.#reader.wake());
    this.#reader = new RequestReader(
      messages,
      limits,
      request instanceof IncomingMessage ? socket : undefined,
    );
    response.on("close", () => {
      this.#isOpen = false;
      this.#reader.close();
      this.#context?.close();
    });
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  get isBusy(): boolean {
    return this.#response.writableNeedDrain || this.#backlog.length > 0;
  }

  attach(context: RequestContext): void {
    this.#context = this.#reader.context = context;
  }

  async read<Schema extends DescMessage>(
    schema: Schema,
    isOnly?: boolean,
  ): Promise<MessageShape<Schema> | undefined> {
    const bytes = await this.#reader.read(isOnly);
    const isFirst = !this.#hasRead;
    this.#hasRead = true;
    if (!this.#isOpen) return undefined;
    // An empty body is an empty request.
    if (bytes === undefined) return isFirst ? create(schema) : undefined;
    this.#reader.settle(bytes.length);
    const message = parse(schema, bytes);
    const max = this.#requestBytesMax;
    if (bytes.length > max && toBinary(schema, message).length > max)
      throw etcdError("request is too large");
    return message;
  }

  /** Clients in Python parse each chunk, so a message is exactly one chunk. */
  send(schema: DescMessage, message: Encoded, taken?: () => void): void {
    if (!this.#isOpen) {
      if (taken !== undefined) setImmediate(taken);
      return;
    }
    if (!this.#response.headersSent) this.#response.writeHead(200, JSON_TYPE);
    const pieces =
      schema === WatchResponseSchema ? watchPieces(message) : jsonPieces(schema, message);
    const text: Buffer[] = [RESULT_BEGIN];
    const isSmall = sizeOf(message) <= WHOLE_BYTES_MAX;
    this.#inOrder(isSmall, () => {
      if (this.#response.destroyed) {
        if (taken !== undefined) setImmediate(taken);
        return true;
      }
      const { value: piece } = isSmall ? {} : pieces.next();
      if (piece !== undefined) text.push(piece);
      else if (isSmall)
        this.#response.write(Buffer.concat([...text, ...pieces, RESULT_END]), taken);
      else this.#writeAsOne(text, taken);
      return piece === undefined;
    });
  }

  /** Node makes one chunk of corked writes, so the text that watches share needs no copy. */
  #writeAsOne(text: readonly Buffer[], taken: (() => void) | undefined): void {
    this.#response.cork();
    for (const piece of text) this.#response.write(piece);
    this.#response.write(RESULT_END, taken);
    this.#response.uncork();
  }

  answer(schema: DescMessage, message: Encoded): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#reader.close();
    if (sizeOf(message) <= WHOLE_BYTES_MAX)
      this.#sendWhole(200, Buffer.concat([...jsonPieces(schema, message)]));
    else
      void this.#write(schema, async (write) => {
        for (const piece of message) for (const fields of wholeFields(piece)) await write(fields);
      }).then(() => this.#response.end());
  }

  async answerInParts(schema: DescMessage, answer: LongResponse): Promise<void> {
    if (this.#isOpen) await this.#write(schema, (write) => answer.send(write, wholeFields));
  }

  /** Writes the parts of one message no faster than the client reads them. */
  async #write(schema: DescMessage, send: (write: Write) => Promise<void>): Promise<void> {
    const [response, json] = [this.#response, new JsonWriter(schema)];
    let goOn = (): void => {};
    this.#context?.onClose(() => goOn());
    this.#isWithinAnswer = true;
    response.writeHead(200, JSON_TYPE);
    await send(async (fields) => {
      if (response.destroyed) return;
      const text = await this.#slices.callFor(this.#context, "long", () => json.add(fields));
      if (response.destroyed) return;
      await new Promise<void>((resolve) => {
        goOn = resolve;
        response.write(Buffer.from(text), () => resolve());
      });
    });
    this.#isWithinAnswer = false;
    if (!response.destroyed) response.write(Buffer.from(json.end()));
  }

  end(status?: Status): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.endStatus = status;
    this.#reader.close();
    this.#inOrder(true, () => {
      if (!this.#response.destroyed) this.#finish(status);
      return true;
    });
  }

  cut(status: Status): void {
    this.end(status);
    const linger = setTimeout(() => this.#response.destroy(), CUT_LINGER_MS).unref();
    this.#context?.onClose(() => clearTimeout(linger));
  }

  turnAway(status: Status): void {
    this.end(status);
  }

  /** Calls `step` until it returns true: after all that came before it and, unless it is short, in turns. */
  #inOrder(isShort: boolean, step: () => boolean): void {
    if (isShort && this.#backlog.length === 0) step();
    else if (this.#backlog.push(step) === 1) this.#workOff();
  }

  #workOff(): void {
    this.#slices.later("long", () => {
      while (this.#backlog[0]?.() === true) this.#backlog.shift();
      if (this.#backlog.length > 0) this.#workOff();
    });
  }

  /** Errors have the fields of all versions of etcd, because each client knows only some. */
  #finish(status: Status | undefined): void {
    if (status === undefined) {
      this.#response.end();
      return;
    }
    const { code, httpStatus, message } = status;
    const http = { http_code: httpStatus, http_status: STATUS_CODES[httpStatus] };
    const body = this.#isStream
      ? { error: { code, grpc_code: code, message, ...http } }
      : { error: message, code, message };
    if (this.#isWithinAnswer) this.#response.destroy();
    else if (this.#response.headersSent) this.#response.end(`${JSON.stringify(body)}\n`);
    else this.#sendWhole(httpStatus, Buffer.from(JSON.stringify(body)));
  }

  #sendWhole(httpStatus: number, text: Buffer): void {
    this.#response.writeHead(httpStatus, { ...JSON_TYPE, "content-length": text.length }).end(text);
  }
}
