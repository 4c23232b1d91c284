import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as endOfTurn } from "node:timers/promises";
import { connectivityState } from "@grpc/grpc-js";
import { dial } from "./dial.ts";
import { RPC_DEFAULTS } from "./rpc-config.ts";

test("a client that is closed in the turn in which it began to connect stays closed", async (t) => {
  const client = dial({ address: "127.0.0.1:9" }, { config: RPC_DEFAULTS });
  t.after(() => client.close());
  client.getChannel().getConnectivityState(true);
  client.close();
  await endOfTurn();
  assert.equal(client.getChannel().getConnectivityState(false), connectivityState.SHUTDOWN);
});
