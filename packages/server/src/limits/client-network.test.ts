import assert from "node:assert/strict";
import { test } from "node:test";
import { clientNetwork } from "./client-network.ts";

test("H31: all addresses of one IPv6 network are one client, those of IPv4 are each one", () => {
  for (const [address, network] of [
    ["10.0.0.1", "10.0.0.1"],
    ["::ffff:10.0.0.1", "::ffff:10.0.0.1"],
    ["::1", "0:0:0:0"],
    ["fe80::1%eth0", "fe80:0:0:0"],
    ["2001:db8:1:2:3:4:5:6", "2001:db8:1:2"],
    ["2001:db8:1:2::6", "2001:db8:1:2"],
    ["2001:db8::2:3:4:5:6", "2001:db8:0:2"],
    ["2001:db8::", "2001:db8:0:0"],
    [undefined, ""],
  ] as const) {
    assert.equal(clientNetwork(address), network);
  }
});
