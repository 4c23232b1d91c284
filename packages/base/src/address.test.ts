import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";
import { type Address, compareAddresses, formatAddress, parseAddress } from "./address.ts";
import { formatIp } from "./ip-address.ts";

const octet = fc.nat(255);
const host = fc.oneof(
  fc.tuple(octet, octet, octet, octet).map(formatIp),
  fc.array(octet, { minLength: 16, maxLength: 16 }).map(formatIp),
  fc.array(octet, { minLength: 16, maxLength: 16 }).map((ip) => `${formatIp(ip)}%eth0`),
  fc.domain(),
  fc.constantFrom("localhost", "db_1", "DB-1.example", "bücher.example"),
);
const address: fc.Arbitrary<Address> = fc.record(
  { host, port: fc.nat(65_535) },
  { noNullPrototype: true },
);

/** A small pool, so that random lists contain the same address more than once. */
const FEW: readonly string[] = [
  ...["9.0.0.1:1", "10.0.0.1:1", "127.0.0.1:9", "127.0.0.1:10", "127.0.0.1:10001"],
  ...["[::]:1", "[::2]:1", "[::10]:1", "a.example:1", "B.example:1"],
  ...["b.example:2", "ba:1"],
];

function read(text: string): Address {
  const found = parseAddress(text, 0);
  assert.ok(found !== undefined, text);
  return found;
}

describe("parseAddress", () => {
  it("reads what formatAddress writes: names, IPv4, IPv6 and its zones, with any port", async () => {
    await fc.assert(
      fc.property(address, (one) => {
        assert.deepEqual(parseAddress(formatAddress(one), 0), one);
        assert.deepEqual(parseAddress(formatAddress(one)), one.port === 0 ? undefined : one);
      }),
    );
  });

  it("refuses everything else", () => {
    for (const text of [
      ...["", ":1", "a", "a:", "a:b", "a:-1", "a:1.5", "a:65536", "a:100000", "a b:1", "a,b:1"],
      ...["::1:5", "[::1]", "[]:1", "[a]x:1", "http://a:1", "a:1/", "a:1\n", "a@b:1", "a?:1"],
      ...["[%]:1", "[::1%]:1", "[:]:1", "[1.2.3.4]:1", "[::1::]:1", "10.0.0.256:1", "1.2.3:1"],
      `${"a".repeat(254)}:1`,
    ]) {
      assert.equal(parseAddress(text, 0), undefined, JSON.stringify(text));
    }
  });

  it("never throws, and what it reads can be written and read again", async () => {
    const piece = fc.constantFrom("[", "]", ":", "::", "%", ".", "0", "80", "65536", "a", "é", " ");
    await fc.assert(
      fc.property(fc.array(piece, { maxLength: 8 }), (pieces) => {
        const found = parseAddress(pieces.join(""), 0);
        if (found !== undefined) assert.deepEqual(parseAddress(formatAddress(found), 0), found);
      }),
      { numRuns: 2_000 },
    );
  });
});

describe("compareAddresses", () => {
  it("N4: sorts IPv4, IPv6, then names, and ports as numbers, whatever the given order", async () => {
    await fc.assert(
      fc.property(fc.shuffledSubarray([...FEW]), (some) => {
        const sorted = some.map(read).sort(compareAddresses).map(formatAddress);
        assert.deepEqual(
          sorted,
          FEW.filter((text) => some.includes(text)),
        );
      }),
    );
  });

  it("N4: takes one address in two spellings as the same", () => {
    assert.equal(compareAddresses(read("Node-1:80"), read("node-1:080")), 0);
    assert.equal(compareAddresses(read("[FD00::1]:80"), read("[fd00:0::1]:80")), 0);
  });
});
