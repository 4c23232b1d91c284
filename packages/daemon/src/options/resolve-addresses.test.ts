import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type AddressFlags, resolveAddresses } from "./resolve-addresses.ts";

const L = "127.0.0.1:10001";
const A = "127.0.0.1:3001";
const R = "127.0.0.1:21001";
const G = "127.0.0.1:20001";

interface Row {
  readonly flags: AddressFlags;
  readonly api: string;
  readonly rpc: string;
  readonly gossip: string;
}

const TABLE: readonly Row[] = [
  { flags: {}, api: "127.0.0.1:10000", rpc: "127.0.0.1:10000", gossip: "127.0.0.1:10000" },
  { flags: { listen: L }, api: L, rpc: L, gossip: L },
  { flags: { api: A }, api: A, rpc: A, gossip: A },
  { flags: { rpc: R }, api: "127.0.0.1:8080", rpc: R, gossip: "127.0.0.1:9000" },
  { flags: { rpc: R, api: A }, api: A, rpc: R, gossip: A },
  // A gossip address always wins.
  { flags: { gossip: G }, api: "127.0.0.1:10000", rpc: "127.0.0.1:10000", gossip: G },
  { flags: { listen: L, gossip: G }, api: L, rpc: L, gossip: G },
  { flags: { api: A, gossip: G }, api: A, rpc: A, gossip: G },
  { flags: { rpc: R, gossip: G }, api: "127.0.0.1:8080", rpc: R, gossip: G },
  { flags: { rpc: R, api: A, gossip: G }, api: A, rpc: R, gossip: G },
  // Together with --listen, each of the other flags changes only its own address.
  { flags: { listen: L, api: A }, api: A, rpc: L, gossip: L },
  { flags: { listen: L, rpc: R }, api: L, rpc: R, gossip: L },
  { flags: { listen: L, rpc: R, api: A }, api: A, rpc: R, gossip: L },
];

describe("resolveAddresses", () => {
  for (const { flags, api, rpc, gossip } of TABLE) {
    it(`gives API ${api}, gRPC ${rpc}, gossip ${gossip} for ${JSON.stringify(flags)}`, () => {
      assert.deepEqual(resolveAddresses(flags), {
        api,
        rpc,
        gossip,
        publicApi: api,
        publicRpc: rpc,
        publicGossip: gossip,
      });
    });
  }

  it("tells others a public address with a port when there is one port", () => {
    const addresses = resolveAddresses({ listen: "0.0.0.0:10001", public: "db1.example:7000" });
    assert.equal(addresses.api, "0.0.0.0:10001");
    assert.equal(addresses.publicApi, "db1.example:7000");
    assert.equal(addresses.publicRpc, "db1.example:7000");
    assert.equal(addresses.publicGossip, "db1.example:7000");
  });

  it("keeps a gossip port of its own under the public host", () => {
    const flags = { listen: "0.0.0.0:10001", gossip: "0.0.0.0:11001", public: "db1.example:7000" };
    const addresses = resolveAddresses(flags);
    assert.equal(addresses.publicApi, "db1.example:7000");
    assert.equal(addresses.publicGossip, "db1.example:11001");
    const behind = resolveAddresses({ api: "0.0.0.0:3001", rpc: "0.0.0.0:21001", public: "db1" });
    assert.equal(behind.publicGossip, "db1:3001");
  });

  it("puts a public host in front of both ports", () => {
    const flags = { api: "0.0.0.0:3001", rpc: "0.0.0.0:21001" };
    const addresses = resolveAddresses({ ...flags, public: "db1" });
    assert.equal(addresses.publicApi, "db1:3001");
    assert.equal(addresses.publicRpc, "db1:21001");
    assert.equal(resolveAddresses({ ...flags, public: "[fd00::1]" }).publicApi, "[fd00::1]:3001");
    assert.equal(resolveAddresses({ ...flags, public: "fd00::1" }).publicRpc, "[fd00::1]:21001");
  });

  it("refuses a public port for two ports, and text that is no address", () => {
    const flags = { api: A, rpc: R };
    assert.throws(() => resolveAddresses({ ...flags, public: "db1:7000" }), {
      code: "invalid_argument",
      message: /--public-addr must be a host without a port.*not "db1:7000"/,
    });
    assert.throws(() => resolveAddresses({ listen: L, public: "a b" }), {
      code: "invalid_argument",
      message: /--public-addr must be host:port or a host.*, not "a b"/,
    });
  });

  it("wants a public address where every interface is listened on", () => {
    for (const listen of ["0.0.0.0:10001", "[::]:10001"]) {
      assert.throws(() => resolveAddresses({ listen }), { message: /add --public-addr/ });
      const gossip = { listen: L, gossip: listen };
      assert.throws(() => resolveAddresses(gossip), { message: /add --public-addr/ });
    }
  });
});

describe("a list of addresses", () => {
  it("advertises its first address, and only that one has gossip", () => {
    const [etcd, dns] = ["10.0.0.1:2379", "127.0.0.1:53"];
    const lists = { listen: `${L},0.0.0.0:1`, etcd: `${etcd},[::1]:2379`, dns: `${dns},[::1]:53` };
    assert.deepEqual(resolveAddresses(lists), {
      ...resolveAddresses({ listen: L, etcd, dns }),
      moreApi: ["0.0.0.0:1"],
      moreEtcd: ["[::1]:2379"],
      moreDns: ["[::1]:53"],
    });
    assert.deepEqual(resolveAddresses({ rpc: R, api: `${A},${L}` }).moreApi, [L]);
  });

  it("is refused if one of them would be ignored, or can't be bound beside another", () => {
    for (const [flags, message] of [
      [{ listen: `${L},${G}`, api: A }, /--listen takes only one address/],
      [{ listen: `${L},${R}`, rpc: R }, /21001 is for other nodes/],
      [{ listen: `${L},${A}`, dns: `${G},${A}` }, /--dns-addr needs a port .*3001/],
      [{ etcd: `${L},${A}`, dns: A }, /--dns-addr needs a port .*3001/],
      [{ listen: `${L},${A}`, etcd: `${G},${A}` }, /--etcd-addr needs a port .*3001/],
      [{ listen: `${L},0.0.0.0:10001` }, /--listen has 0.0.0.0:10001, which includes 127/],
      [{ dns: "0.0.0.0:53,[::]:53" }, /--dns-addr has \[::\]:53, which includes 0.0.0.0:53/],
      [{ etcd: "localhost:1,127.0.0.1:1" }, /which includes localhost:1/],
    ] as const)
      assert.throws(() => resolveAddresses(flags), { code: "invalid_argument", message });
    assert.deepEqual(resolveAddresses({ dns: "0.0.0.0:53,[::1]:53" }).moreDns, ["[::1]:53"]);
  });
});
