import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { type Endpoint, HOST, type Later, type Watches } from "./driver.ts";

export interface Call {
  /** Sent as it is if it is text, and else as JSON. */
  readonly body?: string | object | undefined;
  /** Lines, each with its CRLF. */
  readonly headers?: string;
  /** A status besides 200 that is no failure. */
  readonly allowed?: number;
  /** Takes the body as it arrives, which the reply then lacks. */
  readonly take?: (bytes: Buffer) => void;
}

export class Reply {
  readonly status: number;
  readonly head: string;
  readonly chunks: Buffer[] = [];

  constructor(head: string) {
    this.head = head.toLowerCase();
    this.status = Number(head.slice(9, 12));
  }

  /** The digits of a header, or NaN. */
  number(header: string): number {
    const at = this.head.indexOf(`\r\n${header}: `);
    if (at === -1) return Number.NaN;
    return Number.parseInt(this.head.slice(at + header.length + 4).replace('"', ""), 10);
  }

  text(): string {
    return Buffer.concat(this.chunks).toString("latin1");
  }

  json<Body>(): Body {
    return JSON.parse(this.text()) as Body;
  }
}

/** The peers serve a throwaway certificate that names no host, so none is verified. */
export function dial(port: number, { ca }: Endpoint, protocol: "h2" | "http/1.1"): Socket {
  const address = { host: HOST, port };
  const tls = { rejectUnauthorized: false, ALPNProtocols: [protocol] };
  return (ca === undefined ? connect(address) : connectTls({ ...address, ...tls })).setNoDelay();
}

/**
 * HTTP/1.1 on raw sockets, since `node:http` needs about as much processor time as the servers. It
 * opens a further connection whenever all are busy.
 */
export class HttpPool {
  readonly #port: number;
  readonly #endpoint: Endpoint;
  readonly #headers: string;
  readonly #all: Connection[] = [];
  readonly #idle: Connection[] = [];

  constructor(port: number, endpoint: Endpoint, scheme = "Bearer ") {
    this.#port = port;
    this.#endpoint = endpoint;
    const credential = endpoint.token ? `authorization: ${scheme}${endpoint.token}\r\n` : "";
    this.#headers = `host: ${HOST}:${port}\r\n${credential}`;
  }

  async call(method: string, path: string, call: Call = {}): Promise<Reply> {
    const { body = "", headers = "" } = call;
    const text = typeof body === "string" ? body : JSON.stringify(body);
    const type = text === "" ? "" : "content-type: application/json\r\n";
    const length = method === "GET" ? "" : `content-length: ${text.length}\r\n`;
    const head = `${method} ${path} HTTP/1.1\r\n${this.#headers}${headers}${type}${length}\r\n`;
    const connection = this.#idle.pop() ?? this.#open();
    const reply = await connection.send(head + text, call.take);
    this.#idle.push(connection);
    if (reply.status === 200 || reply.status === call.allowed) return reply;
    throw new Error(`${method} ${path} got ${reply.status}: ${reply.text().slice(0, 200)}`);
  }

  /**
   * Follows a stream of lines, and counts each `marker` in them as an event. Resolves at the first
   * bytes of the body, with the lines that have the marker.
   */
  follow(
    [method, path, body]: readonly [string, string, object?],
    marker: string,
    watches: Watches,
  ): Promise<Later<string[]>> {
    const chunks: string[] = [];
    const lines = (): string[] =>
      chunks
        .join("")
        .split("\n")
        .filter((line) => line.includes(marker));
    let partial = "";
    return new Promise((resolve, reject) => {
      const take = (bytes: Buffer): void => {
        const text = bytes.toString("latin1");
        const end = text.lastIndexOf("\n") + 1;
        if (end > 0) {
          chunks.push(partial + text.slice(0, end));
          watches.arrived(occurrences(chunks.at(-1) as string, marker));
          partial = "";
        }
        partial += text.slice(end);
        resolve(lines);
      };
      this.call(method, path, { body, take })
        .then(() => Promise.reject(new Error(`a watch has ended with ${chunks.at(-1)}`)))
        .catch((error) => {
          reject(error);
          watches.failed(error);
        });
    });
  }

  close(): void {
    for (const { socket } of this.#all) socket.destroy();
  }

  #open(): Connection {
    const connection = new Connection(dial(this.#port, this.#endpoint, "http/1.1"));
    this.#all.push(connection);
    return connection;
  }
}

export function occurrences(text: string, marker: string): number {
  let found = 0;
  for (let at = text.indexOf(marker); at !== -1; at = text.indexOf(marker, at + 1)) found++;
  return found;
}

class Connection {
  readonly socket: Socket;
  #state: "head" | "body" | "size" | "chunk" | "trailers" = "head";
  /** The start of a head or a line. */
  #partial: Buffer | undefined;
  /** The bytes that the body or the chunk still lacks. */
  #left = 0;
  #reply: Reply = new Reply("");
  #take: Call["take"];
  #resolve: (reply: Reply) => void = () => {};
  #reject: (error: Error) => void = () => {};

  constructor(socket: Socket) {
    this.socket = socket;
    socket.on("data", (bytes: Buffer) => this.#read(bytes));
    socket.on("error", (error) => this.#reject(error));
    socket.on("close", () => this.#reject(new Error("the connection was closed")));
  }

  send(request: string, take: Call["take"]): Promise<Reply> {
    return new Promise((resolve, reject) => {
      [this.#resolve, this.#reject, this.#take] = [resolve, reject, take];
      this.socket.write(request, "latin1", (error) => error && reject(error));
    });
  }

  #read(arrived: Buffer): void {
    const bytes = this.#partial === undefined ? arrived : Buffer.concat([this.#partial, arrived]);
    this.#partial = undefined;
    for (let at = 0; at < bytes.length; ) {
      if (this.#left > 0) {
        const part = bytes.subarray(at, at + this.#left);
        at += part.length;
        this.#readBody(part);
        continue;
      }
      const separator = this.#state === "head" ? "\r\n\r\n" : "\r\n";
      const end = bytes.indexOf(separator, at);
      if (end === -1) {
        this.#partial = bytes.subarray(at);
        return;
      }
      this.#readLine(bytes.toString("latin1", at, end));
      at = end + separator.length;
    }
  }

  #readBody(part: Buffer): void {
    this.#left -= part.length;
    if (this.#take !== undefined && this.#reply.status === 200) this.#take(part);
    else this.#reply.chunks.push(part);
    if (this.#left === 0 && this.#state === "body") this.#finish();
  }

  #readLine(line: string): void {
    if (this.#state === "head") {
      this.#reply = new Reply(line);
      this.#left = this.#reply.number("content-length") || 0;
      if (this.#reply.head.includes("transfer-encoding: chunked")) this.#state = "size";
      else if (this.#left > 0) this.#state = "body";
      else this.#finish();
    } else if (this.#state === "size") {
      this.#left = Number.parseInt(line, 16);
      this.#state = this.#left === 0 ? "trailers" : "chunk";
    } else if (this.#state === "chunk") this.#state = "size";
    else if (line === "") this.#finish();
  }

  #finish(): void {
    this.#state = "head";
    this.#resolve(this.#reply);
  }
}
