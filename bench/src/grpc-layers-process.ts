/** A server of `grpc-layers.ts`: it answers each call with its request. */
import { createServer } from "node:http2";
import { createServer as createTcpServer } from "node:net";
import { GrpcConnection } from "@caucus/grpc/internal";
import { Server, ServerCredentials, type ServerUnaryCall, type sendUnaryData } from "@grpc/grpc-js";

const [layer, port] = process.argv.slice(2);
const listening = (): void => console.log("listening");
const same = (bytes: Buffer): Buffer => bytes;

if (layer === "grpc-js") {
  const server = new Server();
  const echo = (call: ServerUnaryCall<Buffer, Buffer>, answer: sendUnaryData<Buffer>): void =>
    answer(null, call.request);
  server.register("/bench/Echo", echo, same, same, "unary");
  server.bindAsync(`127.0.0.1:${port}`, ServerCredentials.createInsecure(), listening);
} else if (layer === "caucus") {
  const server = createTcpServer({ noDelay: true }, (socket) => {
    new GrpcConnection(socket, {
      accept: (stream) =>
        stream.listen({
          reserve: () => true,
          message: (bytes) => stream.send([bytes]),
          ended: () => stream.finish(),
          closed() {},
        }),
    });
  });
  server.listen(Number(port), "127.0.0.1", listening);
} else {
  const server = createServer().on("stream", (stream) => {
    stream.on("error", () => {});
    stream.once("data", (message: Buffer) => {
      stream.respond({ "content-type": "application/grpc" }, { waitForTrailers: true });
      stream.once("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" })).end(message);
    });
  });
  server.listen(Number(port), "127.0.0.1", listening);
}
