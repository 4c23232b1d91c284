import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { test } from "node:test";
import { needs } from "@caucus/base/testing";
import { RPC_DEFAULTS } from "../rpc-config.ts";
import { dial } from "./dial.ts";
import { Reach } from "./reach.ts";

test("dialling that is aborted in its first turn opens no socket", async () => {
  const dialling = dial({ address: "127.0.0.1:9" }, { config: RPC_DEFAULTS, reach: new Reach() });
  dialling.abort();
  await assert.rejects(dialling.socket, { message: "the connection to 127.0.0.1:9 broke" });
});

test(
  "of the addresses of a name, one that refuses gives way to the next",
  needs("127.0.0.2"),
  async (t) => {
    const listener = createServer((socket) => socket.end()).listen(0, "127.0.0.1");
    t.after(() => listener.close());
    await once(listener, "listening");
    const { port } = listener.address() as AddressInfo;
    const reach = new Reach();
    const found = ["127.0.0.2", "127.0.0.1"].map((address) => ({ address, family: 4 }));
    t.mock.method(reach.hosts, "addressesOf", async () => found);
    const socket = await dial({ address: `peer:${port}` }, { config: RPC_DEFAULTS, reach }).socket;
    t.after(() => socket.destroy());
    assert.equal(socket.remoteAddress, "127.0.0.1");
  },
);
