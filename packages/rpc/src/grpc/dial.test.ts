import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type Socket } from "node:net";
import { test } from "node:test";
import { setImmediate as endOfTurn } from "node:timers/promises";
import { freePorts } from "@caucus/base/testing";
import { connectivityState } from "@grpc/grpc-js";
import { RPC_DEFAULTS } from "../rpc-config.ts";
import { dial } from "./dial.ts";
import { Reach } from "./reach.ts";

test("a client that is closed in the turn in which it began to connect stays closed", async (t) => {
  const client = dial({ address: "127.0.0.1:9" }, { config: RPC_DEFAULTS, reach: new Reach() });
  t.after(() => client.close());
  client.getChannel().getConnectivityState(true);
  client.close();
  await endOfTurn();
  assert.equal(client.getChannel().getConnectivityState(false), connectivityState.SHUTDOWN);
});

test("a client that is closed after a refusal keeps no connection once the port opens", async (t) => {
  const [port] = await freePorts(1);
  const config = { ...RPC_DEFAULTS, reconnectMinMs: 500, reconnectMaxMs: 500 };
  const client = dial({ address: `127.0.0.1:${port}` }, { config, reach: new Reach() });
  const same = (buffer: Buffer): Buffer => buffer;
  await once(client.makeBidiStreamRequest("/a/b", same, same), "error");
  client.close();
  const listener = createServer().listen(port, "127.0.0.1");
  t.after(() => listener.close());
  const signal = AbortSignal.timeout(10_000);
  // If a later gRPC makes no further attempt, this fails, and the test can go.
  const [socket] = (await once(listener, "connection", { signal })) as [Socket];
  t.after(() => socket.destroy());
  await once(socket.resume(), "close", { signal });
  assert.equal(socket.bytesRead, 0);
});
