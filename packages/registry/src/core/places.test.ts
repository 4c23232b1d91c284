import assert from "node:assert/strict";
import { test } from "node:test";
import { formatAddress } from "@caucus/base";
import { placeOf } from "./places.ts";
import type { ServiceEntry } from "./service-view.ts";

test("V27: a host is found in the usual forms of an address", () => {
  for (const [address, port, wanted] of [
    ["", 80, "node.test:80"],
    ["::1", 80, "[::1]:80"],
    ["[::1]", 80, "[::1]:80"],
    ["host:9100", 0, "host:9100"],
    ["host:9100", 80, "host:80"],
    ["10.0.0.7 \n", 80, "10.0.0.7:80"],
    ["http://localhost", 80, "localhost:80"],
    ["grpc://me:secret@[fd00::1]:9000/a@b?c", 0, "[fd00::1]:9000"],
    ["grpc://0.0.0.0:9000", 0, "node.test:9000"],
    ["unix:///run/web.sock", 80, undefined],
    ["host:70000", 80, undefined],
    [`http://${"x".repeat(64)}.test`, 80, undefined],
    ["any text", 80, undefined],
  ] as const) {
    const entry = { instance: { address, port }, node: { address: "https://node.test/" } };
    const place = placeOf(entry as ServiceEntry);
    assert.equal(place && formatAddress(place), wanted, address);
  }
});
