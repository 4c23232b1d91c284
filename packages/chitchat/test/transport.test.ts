import assert from "node:assert/strict";
import { Socket } from "node:dgram";
import { describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { createSeededRng, silentLogger } from "@caucus/base";
import { eventually, needs } from "@caucus/base/testing";
import type { SocketAddress } from "../src/core/socket-address.ts";
import { UdpTransport } from "../src/driver/udp-transport.ts";
import { testDatagramTransport } from "../testing/datagram-conformance.ts";
import { DatagramNetwork } from "../testing/datagram-network.ts";
import { VirtualTime } from "../testing/virtual-time.ts";

const turn = (): Promise<void> => sleep(5);

function testUdp(name: string, host: string): void {
  testDatagramTransport({ name, host, create: () => new UdpTransport(), settle: turn });
}

testUdp("UDP over IPv4", "127.0.0.1");
describe("with IPv6", needs("IPv6"), () => testUdp("UDP over IPv6", "::1"));

{
  const time = new VirtualTime();
  const network = new DatagramNetwork(time, createSeededRng(1));
  testDatagramTransport({
    name: "memory network",
    host: "127.0.0.1",
    create: () => network,
    settle: async () => time.runFor(1),
  });
}

test(
  "UDP on [::] reaches IPv4 hosts and answers to the address they came from",
  needs("IPv6"),
  async () => {
    const transport = new UdpTransport();
    const arrived: { text: string; from: SocketAddress }[] = [];
    const record = (datagram: Uint8Array, from: SocketAddress): void => {
      arrived.push({ text: Buffer.from(datagram).toString(), from });
    };
    const wide = await transport.open({ host: "::", port: 0 }, record);
    const narrow = await transport.open({ host: "127.0.0.1", port: 0 }, record);
    try {
      narrow.send(Buffer.from("ping"), { host: "127.0.0.1", port: wide.localAddress.port });
      for (let tries = 0; tries < 200 && arrived.length === 0; tries++) await turn();
      assert.equal(arrived[0]?.text, "ping");
      wide.send(Buffer.from("pong"), arrived[0]?.from as SocketAddress);
      wide.send(Buffer.from("plain"), narrow.localAddress);
      for (let tries = 0; tries < 200 && arrived.length < 3; tries++) await turn();
      const texts = new Set(arrived.map(({ text }) => text));
      assert.deepEqual(texts, new Set(["ping", "plain", "pong"]));
    } finally {
      await wide.close();
      await narrow.close();
    }
  },
);

test("UDP asks for a send buffer that holds the largest datagram, which macOS does not give unasked", async (t) => {
  const binding = t.mock.method(Socket.prototype, "bind");
  const port = await new UdpTransport().open({ host: "127.0.0.1", port: 0 }, () => {});
  t.after(() => port.close());
  const socket = binding.mock.calls[0]?.this as Socket;
  // Linux gives 212,992 bytes unasked.
  assert.ok(socket.getSendBufferSize() >= 256 * 1024, String(socket.getSendBufferSize()));
});

test("datagrams that keep failing cause one warning, also if others get through", async (t) => {
  const warnings: string[] = [];
  const warn = (message: string, fields: unknown): void =>
    void warnings.push(`${message} ${JSON.stringify(fields)}`);
  const transport = new UdpTransport({ ...silentLogger, warn });
  const port = await transport.open({ host: "127.0.0.1", port: 0 }, () => {});
  t.after(() => port.close());
  const fail = async (count: number): Promise<void> => {
    const unsent = port.unsent + count;
    for (let sent = 0; sent < count; sent++) {
      // The system refuses to send to an IPv6 address from this socket.
      port.send(new Uint8Array(20_000), { host: "::1", port: port.localAddress.port });
      port.send(new Uint8Array(1), port.localAddress);
    }
    await eventually("the failures", () => port.unsent === unsent);
  };
  await fail(9);
  assert.equal(warnings.length, 0);
  await fail(30);
  assert.equal(warnings.length, 1);
  assert.match(warnings.join(), /keeps failing.*"to":"\[::1\]:\d+","bytes":20000,"error":"\w/);
});

interface Pair {
  readonly time: VirtualTime;
  readonly network: DatagramNetwork;
  readonly got: number[];
  send(count: number): void;
}

async function memoryPair(): Promise<Pair> {
  const time = new VirtualTime();
  const network = new DatagramNetwork(time, createSeededRng(5));
  const got: number[] = [];
  const target = await network.open({ host: "127.0.0.1", port: 2 }, ([byte]) => {
    got.push(byte as number);
  });
  const source = await network.open({ host: "127.0.0.1", port: 1 }, () => {});
  const send = (count: number): void => {
    for (let at = 0; at < count; at++) source.send(Uint8Array.of(at), target.localAddress);
  };
  return { time, network, got, send };
}

test("the memory network loses, doubles, delays and reorders as it is told", async () => {
  const { time, network, got, send } = await memoryPair();
  network.setFaults({ lossRate: 0.5 });
  send(200);
  time.runFor(1);
  assert.ok(got.length > 60 && got.length < 140, `${got.length} of 200 arrived`);

  got.length = 0;
  network.setFaults({ duplicateRate: 1 });
  send(10);
  time.runFor(1);
  assert.equal(got.length, 20);

  got.length = 0;
  network.setFaults({ delayMinMs: 10, delayMaxMs: 100 });
  send(50);
  time.runFor(9);
  assert.equal(got.length, 0);
  time.runFor(91);
  assert.equal(got.length, 50);
  assert.notDeepEqual(
    got,
    got.toSorted((a, b) => a - b),
  );
});

test("a partition of the memory network lets nothing through until it heals", async () => {
  const { time, network, got, send } = await memoryPair();
  network.partition([{ host: "127.0.0.1", port: 1 }]);
  send(3);
  time.runFor(1);
  assert.equal(got.length, 0);
  network.heal();
  send(3);
  time.runFor(1);
  assert.equal(got.length, 3);
});
