/** A server of `grpc-layers.ts`: it answers each call with its request. */
import { createServer } from "node:http2";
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
