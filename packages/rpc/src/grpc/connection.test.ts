import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { type TestContext, test } from "node:test";
import type { CaucusError } from "@caucus/base";
import { nodeCallService } from "../messages/service-definitions.ts";
import { RPC_DEFAULTS } from "../rpc-config.ts";
import { Connection } from "./connection.ts";
import { Reach } from "./reach.ts";

/** Makes one call to `host`, which stands for a server on loopback, and resolves to its error. */
async function errorOfCall(
  t: TestContext,
  host: string,
  serve: (stream: ServerHttp2Stream) => void,
): Promise<CaucusError | undefined> {
  const server = createServer().on("stream", (stream) =>
    serve(stream.on("error", () => {}) as ServerHttp2Stream),
  );
  t.after(() => server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = `${host}:${(server.address() as AddressInfo).port}`;
  const reach = new Reach();
  t.mock.method(reach.hosts, "addressesOf", async () => [{ address: "127.0.0.1", family: 4 }]);
  const connection = new Connection({ address }, { config: RPC_DEFAULTS, reach });
  return new Promise((resolve) => {
    connection.unary(nodeCallService.Identify, {}, 10_000, (error) => {
      connection.close();
      resolve(error);
    });
  });
}

function refuse(stream: ServerHttp2Stream): void {
  stream.resume().respond({ ":status": 200, "grpc-status": 12 }, { endStream: true });
}

test("a name that no URL may have is called like any other", async (t) => {
  for (const host of ["caucus.1", "node.0x1f", "xn--a"]) {
    assert.equal((await errorOfCall(t, host, refuse))?.code, "unsupported", host);
  }
});

test("a callee can't push a stream, whose failure nobody would hear", async (t) => {
  const error = await errorOfCall(t, "peer", (stream) => {
    if (!stream.pushAllowed) return refuse(stream);
    stream.pushStream({ ":path": "/pushed" }, (_, pushed) => {
      pushed.on("error", () => {}).respond();
      stream.session?.ping(() => {
        pushed.destroy(new Error("reset"));
        stream.session?.ping(() => refuse(stream));
      });
    });
  });
  assert.equal(error?.code, "unsupported");
});
