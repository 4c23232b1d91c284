/** Requests of the gateway and of monitors over HTTP/2, which proxies send on the connection of their gRPC. */
import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { Readable, Writable } from "node:stream";
import { type CallStream, encodeHeaders, type Headers } from "@caucus/grpc";

/** What the gateway needs of a request and its response, in either version of HTTP. */
export type PlainRequest = Readable &
  Pick<IncomingMessage, "headers" | "method" | "socket" | "url">;
export interface PlainResponse extends Writable {
  readonly headersSent: boolean;
  writeHead(status: number, headers: Record<string, string | number>): this;
}

export type ServePlain = (request: PlainRequest, response: PlainResponse) => void;

/** The response is closed when the stream is. */
export function plainCallOf(
  stream: CallStream,
  given: Headers,
  socket: Socket,
): Parameters<ServePlain> {
  const [method, url] = [given.get(":method"), given.get(":path")];
  const headers = {
    ...Object.fromEntries(given),
    host: given.get(":authority") ?? given.get("host"),
  };
  // Whatever is not asked for stays in the stream, where it counts against the limit of the port.
  let isAsked = false;
  const body = new Readable({
    highWaterMark: 0,
    read() {
      isAsked = true;
      stream.resume();
    },
  });
  const response = responseOn(stream, method === "HEAD");
  stream.listen({
    reserve: () => true,
    message(bytes) {
      isAsked = false;
      if (!body.push(Buffer.from(bytes)) && !isAsked) stream.pause();
    },
    ended: () => void body.push(null),
    closed: () => void response.destroy(),
  });
  stream.pause();
  return [Object.assign(body, { headers, method, socket, url }), response];
}

function responseOn(stream: CallStream, isHead: boolean): PlainResponse {
  const body = new Writable({
    autoDestroy: false,
    writev(chunks, done) {
      const pieces = chunks.map(({ chunk }) => chunk as Buffer).filter(({ length }) => length > 0);
      response.writeHead(200, {});
      if (isHead || pieces.length === 0) done();
      else stream.send(pieces, { taken: () => done() });
    },
    final(done) {
      response.writeHead(200, {});
      stream.finish();
      done();
    },
    destroy(error, done) {
      stream.reset();
      done(error);
    },
  });
  const response: PlainResponse & { headersSent: boolean } = Object.assign(body, {
    headersSent: false,
    writeHead(status: number, headers: Record<string, string | number>) {
      if (response.headersSent) return response;
      response.headersSent = true;
      const fields = Object.entries({ ":status": status, ...headers });
      stream.open(
        encodeHeaders(Object.fromEntries(fields.map(([name, value]) => [name, `${value}`]))),
      );
      return response;
    },
  });
  return response.on("error", () => stream.reset());
}
