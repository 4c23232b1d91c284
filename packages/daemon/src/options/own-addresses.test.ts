import assert from "node:assert/strict";
import { networkInterfaces } from "node:os";
import { test } from "node:test";
import { needs } from "@caucus/base/testing";
import { exitNameOf, parseOptions } from "@caucus/cli-base";
import { interfaceAddresses } from "@caucus/cli-base/process";
import { NODE_SCHEMA, type NodeFlags } from "./node-schema.ts";
import { type Machine, withOwnAddresses } from "./own-addresses.ts";

const INTERFACES: Readonly<Record<string, readonly string[]>> = {
  lo: ["127.0.0.1", "::1"],
  eth0: ["fe80::1", "fd00::5", "10.0.0.5"],
  eth1: ["10.1.0.5", "10.1.0.6"],
  wg0: ["fe80::2", "fd01::5"],
  late0: ["fe80::3"],
};

function machineWith(names: Readonly<Record<string, string>> = {}): Machine {
  return {
    isInterface: (name) => Object.hasOwn(INTERFACES, name),
    interfaceAddresses: () =>
      Object.entries(INTERFACES).flatMap(([name, ips]) => ips.map((ip) => ({ name, ip }))),
    async resolveHost(host) {
      assert.ok(host in names);
      return [names[host] ?? ""];
    },
  };
}

function resolved(line: string, machine = machineWith()): Promise<NodeFlags> {
  const parsed = parseOptions(NODE_SCHEMA, line.split(" "));
  assert.ok(parsed.kind === "values", JSON.stringify(parsed));
  return withOwnAddresses(parsed.values, machine);
}

async function failure(line: string, machine?: Machine): Promise<string> {
  const thrown: unknown = await resolved(line, machine).catch((error: unknown) => error);
  assert.ok(thrown instanceof Error);
  return `${exitNameOf(thrown)}: ${thrown.message}`;
}

test("an interface or a network becomes its one address, and any other host stays", async () => {
  for (const [given, expected] of [
    ["eth0:1", "10.0.0.5:1"],
    ["wg0:1", "[fd01::5]:1"],
    ["10.0.0.0/16:1", "10.0.0.5:1"],
    ["[fd00::/16]:1", "[fd00::5]:1"],
    ["db1:1", "db1:1"],
    ["[::]:1", "[::]:1"],
  ]) {
    for (const field of ["listen", "apiAddr", "gossipAddr", "dnsAddr", "publicAddr"] as const) {
      const flag = field.replace("Addr", "-addr");
      assert.equal((await resolved(`--${flag} ${given}`))[field], expected);
    }
  }
});

test("the public address takes them without a port too", async () => {
  for (const [given, expected] of [
    ["eth0", "10.0.0.5"],
    ["10.0.0.0/16", "10.0.0.5"],
    ["fd00::/16", "fd00::5"],
    ["[fd00::/16]", "fd00::5"],
    ["db1", "db1"],
  ])
    assert.equal((await resolved(`--public-addr ${given}`)).publicAddr, expected);
});

test("a host name that works keeps its meaning beside an interface of that name", async () => {
  const line = "--listen eth0:1 --public-addr eth0";
  for (const [ip, listen] of [
    ["10.1.0.5", "eth0:1"],
    ["127.0.1.1", "eth0:1"],
    ["192.0.2.1", "10.0.0.5:1"],
  ] as const) {
    const flags = await resolved(line, machineWith({ eth0: ip }));
    assert.deepEqual([flags.listen, flags.publicAddr], [listen, "eth0"]);
  }
});

test("several matches are a usage error that lists them", async () => {
  assert.match(
    await failure("--listen eth1:1"),
    /^usage: --listen: the interface eth1 matches several addresses: 10.1.0.5 \(eth1\), 10.1.0.6 \(eth1\);/,
  );
  assert.match(await failure("--gossip-addr [fd00::/8]:1"), /^usage: .*fd00::5.*fd01::5/);
});

test("no match lists what the machine has, with an exit code that allows another try", async () => {
  for (const line of ["--listen late0:1", "--dns-addr 192.0.2.0/24:1", "--public-addr late0"])
    assert.match(await failure(line), /^addressInUse: .* no address; .* 10.0.0.5 \(eth0\), /);
  assert.match(await failure("--listen late0:1"), /the interface late0 is down, or has no address/);
});

test("where addresses can't be listed, host names work, and the error says what to allow", async () => {
  const denied = { ...machineWith({ eth0: "10.0.0.5" }), interfaceAddresses: () => assert.fail() };
  assert.equal((await resolved("--listen eth0:1 --rpc-addr db1:2", denied)).listen, "eth0:1");
  assert.match(await failure("--public-addr eth1", denied), /^addressInUse: .*AF_NETLINK/);
});

test("this machine has all the addresses that Node.js lists", needs("Linux"), async () => {
  const listed = interfaceAddresses().map(({ ip, name }) => `${name} ${ip}`);
  for (const [name, all = []] of Object.entries(networkInterfaces()))
    for (const { address } of all) assert.ok(listed.includes(`${name} ${address}`), address);
  const flags = { publicAddr: "127.0.0.1/32" };
  assert.deepEqual(await withOwnAddresses(flags), { publicAddr: "127.0.0.1" });
});

test("each address of a list is replaced, and one that comes twice counts once", async () => {
  const { listen } = await resolved("--listen eth0:1,127.0.0.1:1,10.0.0.0/16:1,wg0:1");
  assert.equal(listen, "10.0.0.5:1,127.0.0.1:1,[fd01::5]:1");
});
