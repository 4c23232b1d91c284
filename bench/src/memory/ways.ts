/** The heavy requests in each API. An answer is a stream, which its client reads at its own pace. */
import { once } from "node:events";
import { request as httpRequest, type IncomingMessage } from "node:http";
import { type ClientHttp2Session, connect as connectHttp2, constants } from "node:http2";
import { connect, type Socket } from "node:net";
import { PassThrough, type Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { connect as connectTls, createSecureContext, type SecureContext } from "node:tls";
import { WebSocket } from "ws";
import { message } from "../etcd-client/etcd-calls.ts";
import { base64, HOST } from "../wide/drivers/driver.ts";

/** A node has said that it does not serve a request. Any other error is a failure. */
export class Refusal extends Error {}

/** gRPC's `DEADLINE_EXCEEDED`, `RESOURCE_EXHAUSTED` and `UNAVAILABLE`, and their like in HTTP. */
const REFUSALS = [4, 8, 14, 429, 503, 504];
/** Consul's API has only 500 for most errors. */
const OVERLOADED = /overloaded|too many|within its timeout|at most|cluster does not answer/;

/** With a context for each connection, a crowd would block this process for longer than a handshake may take. */
const TLS_CONTEXT: SecureContext = createSecureContext();

function errorOf(status: number, said: string): Error {
  const isRefusal = REFUSALS.includes(status) || (status === 500 && OVERLOADED.test(said));
  return new (isRefusal ? Refusal : Error)(`${status} ${said}`);
}

export interface Port {
  readonly port: number;
  /** With it, every request has this credential. */
  readonly token: string | undefined;
  readonly usesTls: boolean;
}

/** One connection, from one of several addresses. */
export abstract class Client {
  protected readonly socket: Socket;
  protected readonly token: string | undefined;

  constructor({ port, token, usesTls }: Port, localAddress: string, protocol = "http/1.1") {
    const address = { host: HOST, port, localAddress, noDelay: true };
    const tls = {
      secureContext: TLS_CONTEXT,
      rejectUnauthorized: false,
      ALPNProtocols: [protocol],
    };
    this.socket = usesTls ? connectTls({ ...address, ...tls }) : connect(address);
    this.socket.on("error", () => {});
    this.token = token;
  }

  abstract put(key: string, value: Buffer): Promise<Readable>;
  abstract get(key: string): Promise<Readable>;
  /** Only etcd's API sorts. */
  abstract list(prefix: string, isSorted?: boolean): Promise<Readable>;
  /** A transaction that reads the prefix. */
  abstract transact(prefix: string): Promise<Readable>;
  abstract remove(prefix: string): Promise<Readable>;
  /** With the previous values. Consul's API has a blocking query instead. */
  abstract watch(prefix: string, revision: number): Promise<Readable>;
  abstract backup(): Promise<Readable>;

  close(): void {
    this.socket.destroy();
  }

  protected async ask(method: string, path: string, body?: Buffer | object): Promise<Readable> {
    const isJson = body !== undefined && !Buffer.isBuffer(body);
    const headers = {
      connection: "keep-alive",
      ...(path.startsWith("/api/kv?") && { accept: "application/x-ndjson" }),
      ...(isJson && { "content-type": "application/json" }),
      ...(this.token && { authorization: `Bearer ${this.token}` }),
    };
    const request = httpRequest({ method, path, headers, createConnection: () => this.socket });
    request.on("error", () => {}).end(isJson ? JSON.stringify(body) : body);
    const [response] = (await once(request, "response")) as [IncomingMessage];
    const { statusCode = 0 } = response;
    if (statusCode === 200 || statusCode === 404) return response;
    throw errorOf(statusCode, await text(response));
  }
}

export class OwnClient extends Client {
  put = (key: string, value: Buffer): Promise<Readable> => this.ask("PUT", `/api/kv/${key}`, value);
  get = (key: string): Promise<Readable> => this.ask("GET", `/api/kv/${key}`);
  list = (prefix: string): Promise<Readable> => this.ask("GET", `/api/kv?prefix=${prefix}`);
  transact = (prefix: string): Promise<Readable> =>
    this.ask("POST", "/api/txn", { success: [{ op: "get", prefix }] });
  remove = (prefix: string): Promise<Readable> =>
    this.ask("POST", "/api/txn?timeout_ms=60000", { success: [{ op: "delete", prefix }] });
  /** Its refusal is the first event of the stream. */
  watch = async (prefix: string, revision: number): Promise<Readable> => {
    const path = `/api/watch?prefix=${prefix}&revision=${revision + 1}&prev_kv=true`;
    const stream = await this.ask("GET", path);
    await once(stream, "readable");
    const first = String(stream.read());
    if (first.includes("overloaded: ")) throw new Refusal(first.replaceAll("\n", " "));
    return stream;
  };
  backup = (): Promise<Readable> => this.ask("GET", "/api/backup");

  /** `count` watches share a WebSocket, which is not read. */
  async stall(prefix: string, count: number): Promise<void> {
    const headers = this.token === undefined ? {} : { authorization: `Bearer ${this.token}` };
    const createConnection = (): Socket => this.socket;
    const socket = new WebSocket(`ws://${HOST}/api/socket`, { headers, createConnection });
    socket.on("unexpected-response", (_, { statusCode = 0 }) =>
      socket.emit("error", errorOf(statusCode, "no WebSocket")),
    );
    await once(
      socket.on("error", () => {}),
      "open",
    );
    socket.pause();
    for (let id = 0; id < count; id++)
      socket.send(JSON.stringify({ kind: "watch", id: `${id}`, prefix }));
  }
}

export class ConsulClient extends Client {
  put = (key: string, value: Buffer): Promise<Readable> => this.ask("PUT", `/v1/kv/${key}`, value);
  get = (key: string): Promise<Readable> => this.ask("GET", `/v1/kv/${key}`);
  list = (prefix: string): Promise<Readable> => this.ask("GET", `/v1/kv/${prefix}?recurse`);
  transact = (Key: string): Promise<Readable> =>
    this.ask("PUT", "/v1/txn", [{ KV: { Verb: "get-tree", Key } }]);
  remove = (prefix: string): Promise<Readable> => this.ask("DELETE", `/v1/kv/${prefix}?recurse`);
  watch = (prefix: string, revision: number): Promise<Readable> =>
    this.ask("GET", `/v1/kv/${prefix}?recurse&index=${revision}`);
  backup = (): Promise<Readable> => this.ask("GET", "/v1/snapshot");
}

export class GatewayClient extends Client {
  put = (key: string, value: Buffer): Promise<Readable> =>
    this.#post("kv/put", { key: base64(key), value: value.toString("base64") });
  get = (key: string): Promise<Readable> => this.#post("kv/range", { key: base64(key) });
  list = (prefix: string, isSorted = false): Promise<Readable> =>
    this.#post("kv/range", { ...under(prefix), sort_target: isSorted ? "MOD" : "KEY" });
  transact = (prefix: string): Promise<Readable> =>
    this.#post("kv/txn", { success: [{ request_range: under(prefix) }] });
  remove = (prefix: string): Promise<Readable> => this.#post("kv/deleterange", under(prefix));
  watch = (prefix: string, revision: number): Promise<Readable> =>
    this.#post("watch", {
      create_request: { ...under(prefix), start_revision: revision + 1, prev_kv: true },
    });
  backup = (): Promise<Readable> => this.#post("maintenance/snapshot", {});

  /** `count` watches share a response, which is not read. */
  async stall(prefix: string, count: number): Promise<void> {
    const request = `${JSON.stringify({ create_request: under(prefix) })}\n`;
    await this.#post("watch", Buffer.from(request.repeat(count)));
  }

  #post(route: string, body: object): Promise<Readable> {
    return this.ask("POST", `/v3/${route}`, body);
  }
}

function under(prefix: string): object {
  return { key: base64(prefix), range_end: base64(`${prefix}~`) };
}

const WINDOW_BYTES: number = 1_024 * 1_024;
const BY_MOD_REVISION = 3;
const CALL_SECONDS = 60;
const DEADLINE_EXCEEDED = 4;
/** As gRPC's clients read a reset. `CANCEL` counts as a deadline only once that has passed. */
const STATUS_OF_RESET: Readonly<Record<number, number>> = {
  [constants.NGHTTP2_REFUSED_STREAM]: 14,
  [constants.NGHTTP2_ENHANCE_YOUR_CALM]: 8,
  [constants.NGHTTP2_CANCEL]: DEADLINE_EXCEEDED,
};

export class GrpcClient extends Client {
  readonly #session: ClientHttp2Session;
  /** A port that is full names its limit in a GOAWAY, after which clients repeat their calls elsewhere. */
  #refusal: Refusal | undefined;

  constructor(port: Port, localAddress: string) {
    super(port, localAddress, "h2");
    this.#session = connectHttp2(`http://${HOST}`, {
      createConnection: () => this.socket,
      settings: { initialWindowSize: WINDOW_BYTES },
      maxSessionMemory: 1_000,
    });
    this.#session.on("error", () => {});
    this.#session.on("goaway", (code: number, _lastId: number, said?: Buffer) => {
      if (code === constants.NGHTTP2_REFUSED_STREAM && said) this.#refusal = new Refusal(`${said}`);
    });
    this.#session.once("connect", () => {
      if (!this.#session.destroyed) this.#session.setLocalWindowSize(WINDOW_BYTES);
    });
  }

  put = (key: string, value: Buffer): Promise<Readable> =>
    this.#call("KV/Put", message(key, value));
  get = (key: string): Promise<Readable> => this.#call("KV/Range", message(key));
  list = (prefix: string, isSorted = false): Promise<Readable> =>
    this.#call("KV/Range", message(prefix, `${prefix}~`, 0, 0, 0, isSorted ? BY_MOD_REVISION : 0));
  transact = (prefix: string): Promise<Readable> =>
    this.#call("KV/Txn", message(undefined, message(message(prefix, `${prefix}~`))));
  remove = (prefix: string): Promise<Readable> =>
    this.#call("KV/DeleteRange", message(prefix, `${prefix}~`));
  backup = (): Promise<Readable> => this.#call("Maintenance/Snapshot", message());

  /** `count` watches share the stream. */
  watch(prefix: string, revision: number, count = 1): Promise<Readable> {
    const request = message(message(prefix, `${prefix}~`, revision + 1, 0, undefined, 1));
    return this.#call("Watch/Watch", request, count);
  }

  /** `count` watches share a stream, which is not read. */
  async stall(prefix: string, count: number): Promise<void> {
    await this.#call("Watch/Watch", message(message(prefix, `${prefix}~`)), count);
  }

  override close(): void {
    this.#session.destroy();
  }

  /** Resolves at the answer's first bytes. A later status fails the stream. */
  #call(method: string, request: Buffer, count = 1): Promise<Readable> {
    const isWatch = method === "Watch/Watch";
    const deadlineMs = isWatch
      ? Number.POSITIVE_INFINITY
      : performance.now() + 1_000 * CALL_SECONDS;
    const stream = this.#session.request({
      ":method": "POST",
      ":path": `/etcdserverpb.${method}`,
      "content-type": "application/grpc",
      ...(!isWatch && { "grpc-timeout": `${CALL_SECONDS}S` }),
      ...(this.token && { token: this.token }),
    });
    const head = Buffer.alloc(5);
    head.writeUInt32BE(request.length, 1);
    stream.write(Buffer.concat(Array.from({ length: count }, () => [head, request]).flat()));
    if (!isWatch) stream.end();
    const answer = new PassThrough().on("error", () => {});
    return new Promise((resolve, reject) => {
      let failure: Error | undefined = new Error(`${method} has ended without a status`);
      const note = ({ "grpc-status": code, "grpc-message": said }: Record<string, unknown>) => {
        if (code === undefined) return resolve(answer);
        failure = code === "0" ? undefined : errorOf(Number(code), decodeURIComponent(`${said}`));
        if (failure !== undefined) reject(failure);
      };
      const finish = (): void => {
        const status = STATUS_OF_RESET[stream.rstCode];
        const isEarly = status === DEADLINE_EXCEEDED && performance.now() < deadlineMs;
        if (failure !== undefined && status !== undefined && !isEarly)
          failure = errorOf(status, `${method} was reset with the code ${stream.rstCode}`);
        failure = this.#refusal ?? failure;
        if (failure === undefined) answer.end();
        else answer.destroy(failure);
        reject(failure);
      };
      stream.on("response", note).on("trailers", note).on("error", finish).on("close", finish);
      stream.pipe(answer, { end: false });
    });
  }
}
