import type { ServerHttp2Stream } from "node:http2";
import type { Server } from "@grpc/grpc-js";

/** An internal of gRPC, which has no public way to its HTTP/2 server. A test of T17 needs it. */
interface ServerWithin {
  _streamHandler(interceptors: unknown, stream: ServerHttp2Stream, headers: unknown): void;
}

/**
 * A call can be over before gRPC hears of it: a reset or a broken frame came with its headers. If gRPC
 * refused it then, Node would throw where nobody can catch. Call this before it serves connections.
 */
export function skipEndedCalls(server: Server): void {
  const within = server as unknown as ServerWithin;
  const handle = within._streamHandler.bind(server);
  within._streamHandler = (interceptors, stream, headers) => {
    if (stream.destroyed || stream.closed) stream.on("error", () => {}).resume();
    else handle(interceptors, stream, headers);
  };
}
