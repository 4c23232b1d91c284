import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { test } from "node:test";
import { Worker } from "node:worker_threads";
import { close, freePorts, listen, portOf } from "@caucus/base/testing";
import { whyNotListen } from "./port-check.ts";

const HOST = "127.0.0.1";

test("the check says why an address can't be listened on", async () => {
  const [port = 0] = await freePorts(1);
  const server = await listen(0);
  const socket = createSocket("udp4").bind(0, HOST);
  await once(socket, "listening");
  for (const [protocol, taken] of [
    ["tcp", portOf(server)],
    ["udp", socket.address().port],
  ] as const) {
    for (const host of [HOST, "localhost", "0.0.0.0"]) {
      assert.equal(await whyNotListen({ address: `${host}:${port}`, protocol }), undefined);
    }
    // An address reserved for documentation (RFC 5737), which no machine has.
    assert.equal(await whyNotListen({ address: `192.0.2.1:${port}`, protocol }), "EADDRNOTAVAIL");
    assert.equal(await whyNotListen({ address: `${HOST}:${taken}`, protocol }), "EADDRINUSE");
  }
  socket.close();
  await close(server);
});

/** Connects repeatedly in a separate thread. Replies to any message with all results so far. */
const CLIENT = `
  const { connect } = require("node:net");
  const { parentPort, workerData: port } = require("node:worker_threads");
  const results = new Set();
  const again = () => {
    const socket = connect(port, "${HOST}");
    socket.once("connect", () => { results.add("connected"); socket.destroy(); });
    socket.on("error", ({ code }) => results.add(code)).once("close", again);
  };
  parentPort.on("message", () => parentPort.postMessage([...results]));
  again();
`;

test("H19: a client that connects during the check is refused, so it has sent nothing", async (t) => {
  const [port = 0] = await freePorts(1);
  const client = new Worker(CLIENT, { eval: true, workerData: port });
  t.after(() => client.terminate());
  await once(client, "online");
  for (let check = 0; check < 500; check++) {
    assert.equal(await whyNotListen({ address: `${HOST}:${port}`, protocol: "tcp" }), undefined);
  }
  client.postMessage("and?");
  assert.deepEqual(await once(client, "message"), [["ECONNREFUSED"]]);
});
