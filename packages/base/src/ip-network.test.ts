import assert from "node:assert/strict";
import { test } from "node:test";
import { parseNetwork, parseNetworkAddress } from "./ip-network.ts";

test("a network has the addresses of its family that begin with its prefix", () => {
  for (const [network, inside, outside] of [
    ["172.16.0.0/12", "172.16.0.0 172.31.255.255 ::ffff:172.17.0.2", "172.15.255.255 172.32.0.0"],
    ["10.1.2.3/8", "10.0.0.1 ::ffff:a00:1", "11.0.0.1 ::10.0.0.1 64:ff9b::10.0.0.1 a00::1"],
    ["10.0.0.1/32", "10.0.0.1", "10.0.0.0"],
    ["0.0.0.0/0", "8.8.8.8", "::1 :: name "],
    ["::/0", "::1 fd00::1", "10.0.0.1 ::ffff:10.0.0.1 name "],
    ["fe80::/10", "fe80::1%eth0 FEBF::1", "fec0::1"],
    ["::ffff:10.0.0.0/104", "10.0.0.1", "11.0.0.1"],
  ] as const) {
    for (const ip of inside.split(" ")) assert.equal(parseNetwork(network)?.has(ip), true, ip);
    for (const ip of outside.split(" ")) assert.equal(parseNetwork(network)?.has(ip), false, ip);
  }
});

test("a network needs an IP address, and a length that fits it", () => {
  for (const text of "10.0.0.0 10.0.0.0/ 10.0.0.0/33 10/8 ::/129 eth0/0 /0 ::/08 ::/8/8".split(" "))
    assert.equal(parseNetwork(text), undefined, text);
});

test("a network can stand in place of a host", () => {
  assert.deepEqual(parseNetworkAddress("10.0.0.0/8:1"), { host: "10.0.0.0/8", port: 1 });
  assert.deepEqual(parseNetworkAddress("[fd00::/8]:1"), { host: "fd00::/8", port: 1 });
  assert.deepEqual(parseNetworkAddress("eth0:1"), { host: "eth0", port: 1 });
  for (const text of "10.0.0.0/8 10.0.0.0/33:1 eth0/8:1 fd00::/8:1 10.0.0.0/8:0".split(" "))
    assert.equal(parseNetworkAddress(text), undefined, text);
});
