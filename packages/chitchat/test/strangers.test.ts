/**
 * Tests what is sent to an address that has not proved that it receives datagrams, and how the
 * address proves it.
 */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { createSeededRng } from "@caucus/base";
import { CHITCHAT_DEFAULTS } from "../src/core/chitchat-config.ts";
import { GossipNode } from "../src/core/gossip-node.ts";
import type { SocketAddress } from "../src/core/socket-address.ts";
import { decodeMessage, encodeMessage, type GossipMessage } from "../src/wire.ts";
import { zstd } from "../src/zstd.ts";
import { exchange } from "../testing/exchange.ts";
import { VirtualCluster } from "../testing/virtual-cluster.ts";
import { REQUIRED, seenBy } from "./tapped-cluster.ts";

const VICTIM: SocketAddress = { host: "127.0.0.2", port: 53 };
const EMPTY_SYN = encodeMessage({ kind: "syn", clusterId: "c", digest: [] });

function nodeOf(nodeId: string, port: number): GossipNode {
  return new GossipNode({
    id: { nodeId, generationId: 1n, gossipAdvertiseAddress: { host: "127.0.0.1", port } },
    clusterId: "c",
    config: CHITCHAT_DEFAULTS,
    compression: zstd,
    rng: createSeededRng(port),
  });
}

/** Values that zstd can hardly compress. */
function fill(node: GossipNode, bytes: number): void {
  const rng = createSeededRng(1);
  for (let at = 0; at < bytes / 1_000; at++) {
    const value = Array.from({ length: 1_000 }, () => Math.floor(rng.next() * 36).toString(36));
    node.keys.set(`key-${at}`, value.join(""), 0);
  }
}

/** Number of bytes sent back to the address. */
function answerTo(node: GossipNode, datagram: Uint8Array, from: SocketAddress): number {
  const outcome = node.handle(datagram, from, 0);
  if (outcome.kind !== "reply") return 0;
  return outcome.datagram.length + (outcome.probe?.length ?? 0);
}

test("G20: whatever comes from an address without proof, at most four times as much goes back", () => {
  const node = nodeOf("large", 1);
  for (let port = 2; port < 30; port++) exchange(nodeOf(`node-${port}`, port), node, 0);
  fill(node, 45_000);
  const victim = { nodeId: "v", generationId: 1n, gossipAdvertiseAddress: VICTIM };
  const entry = (id: typeof victim) => ({ id, heartbeat: 1n, lastGcVersion: 0n, maxVersion: 0n });
  const messages: readonly GossipMessage[] = [
    { kind: "syn", clusterId: "c", digest: [] },
    { kind: "syn", clusterId: "c", digest: [entry(victim)] },
    { kind: "syn", clusterId: "another", digest: [] },
    { kind: "syn-ack", digest: [], delta: [] },
    { kind: "syn-ack", digest: [entry(node.id)], delta: [] },
    { kind: "ack", delta: [] },
  ];
  for (const message of messages) {
    const datagram = encodeMessage(message);
    const bytes = answerTo(node, datagram, VICTIM);
    assert.ok(bytes <= 4 * datagram.length, `${bytes} bytes for ${datagram.length}`);
  }
  assert.ok(node.syn(VICTIM, 0).length < 150, "nor is a made-up node there told of all others");
});

test("G20: a stranger has the whole state after one exchange, as it answers the probe", () => {
  const [large, joining] = [nodeOf("large", 1), nodeOf("joining", 2)];
  exchange(nodeOf("third", 3), large, 0);
  fill(large, 45_000);
  const kinds: string[] = [];
  exchange(joining, large, 0, (datagram) => kinds.push(decodeMessage(datagram).kind));
  assert.deepEqual(kinds, ["syn", "syn-ack", "syn", "ack", "syn-ack", "syn", "syn-ack", "ack"]);
  const held = joining.cluster.nodes().map(({ state }) => [state.id.nodeId, state.maxVersion]);
  assert.deepEqual(held, [
    ["joining", 0n],
    ["large", 45n],
    ["third", 0n],
  ]);
  const next: string[] = [];
  exchange(joining, large, 0, (datagram) => next.push(decodeMessage(datagram).kind));
  assert.deepEqual(next, ["syn", "syn-ack", "ack"]);
});

test("G7: a stranger that had earlier lives hears of none before it hears of all", () => {
  const [large, joining] = [nodeOf("large", 1), nodeOf("joining", 2)];
  fill(large, 45_000);
  const lives = [1n, 2n, 3n].map((generationId) => ({
    id: { ...joining.id, generationId },
    heartbeat: 2n ** 40n,
    lastGcVersion: 0n,
    maxVersion: 0n,
  }));
  const news = encodeMessage({ kind: "syn-ack", digest: lives, delta: [] });
  large.handle(news, VICTIM, 0);
  exchange(joining, large, 0);
  assert.equal(joining.id.generationId, 4n, "a second step would have to wait for ten minutes");
});

test("G20: whoever only guesses the heartbeat that an address was told proves nothing", () => {
  const node = nodeOf("large", 1);
  fill(node, 45_000);
  const before = node.cluster.self.heartbeat;
  const victim = { nodeId: "v", generationId: 1n, gossipAdvertiseAddress: VICTIM };
  const digest = [{ id: victim, heartbeat: 1n, lastGcVersion: 0n, maxVersion: 0n }];
  answerTo(node, encodeMessage({ kind: "syn", clusterId: "c", digest }), VICTIM);
  // Any host may ask for the current heartbeat.
  const after = node.cluster.self.heartbeat;
  for (let guess = 0n; guess <= 100n; guess++) {
    for (const heartbeat of [before + guess, after - guess]) {
      const shown = [{ id: node.id, heartbeat, lastGcVersion: 0n, maxVersion: 0n }];
      node.handle(encodeMessage({ kind: "syn-ack", digest: shown, delta: [] }), VICTIM, 0);
    }
  }
  assert.ok(answerTo(node, EMPTY_SYN, VICTIM) <= 4 * EMPTY_SYN.length);
});

/** Sends `peer` a Syn in a new round, and returns its reply. */
function replyInRound(node: GossipNode, peer: GossipNode): Uint8Array {
  node.beginRound([], 0);
  const syn = node.syn(peer.id.gossipAdvertiseAddress, 0);
  const outcome = peer.handle(syn, node.id.gossipAdvertiseAddress, 0);
  return outcome.kind === "reply" ? outcome.datagram : assert.fail(outcome.kind);
}

test("G38: a reply proves its address after later Syns, but no other address, and only for 50 rounds", () => {
  const asked: SocketAddress = { host: "127.0.0.1", port: 2 };
  for (const [from, rounds, isProof] of [
    [asked, 50, true],
    [asked, 51, false],
    [VICTIM, 1, false],
  ] as const) {
    const [node, peer] = [nodeOf("node", 1), nodeOf("peer", asked.port)];
    const first = replyInRound(node, peer);
    for (let round = 0; round < rounds; round++) replyInRound(node, peer);
    node.syn(VICTIM, 0);
    node.handle(first, from, 0);
    assert.equal(node.addresses.isProved(from, 0), isProof, `${from.host} after ${rounds} rounds`);
  }
});

for (const seal of [undefined, REQUIRED]) {
  test(`G38: a newcomer exchanges all keys, also if a round trip outlasts a round, ${seal ? "sealed" : "plain"}`, async () => {
    for (const [size, roundTripMs] of [
      [3, 300],
      [1, 600],
      [3, 600],
      [3, 2_400],
    ] as const) {
      // No reply to an unproved address has room for this value.
      const value = randomBytes(3_000).toString("hex");
      const options = { keyValues: { value }, seal };
      const cluster = new VirtualCluster(1, options);
      await cluster.startAll(size);
      cluster.time.runFor(1_050);
      cluster.network.setFaults({ delayMinMs: roundTripMs / 2, delayMaxMs: roundTripMs / 2 });
      await cluster.start(size);
      cluster.time.runFor(8 * roundTripMs);
      const { nodes } = cluster;
      const lacking = nodes.filter((node) => nodes.some((of) => !seenBy(node, of, "value")));
      assert.equal(lacking.length, 0, `${size} nodes, ${roundTripMs} ms away`);
    }
  });
}

test("G21: a proved address gets eight full datagrams between two rounds, then short answers", () => {
  const node = nodeOf("large", 1);
  fill(node, 60_000);
  node.addresses.prove(VICTIM, 0);
  const flood = (): number => {
    let bytes = 0;
    for (let at = 0; at < 1_000; at++) bytes += answerTo(node, EMPTY_SYN, VICTIM);
    return bytes;
  };
  const most = 9 * 65_507 + 1_000 * 4 * EMPTY_SYN.length;
  assert.ok(flood() <= most);
  node.beginRound([], 0);
  const bytes = flood();
  assert.ok(bytes > 8 * 40_000 && bytes <= most, `${bytes} bytes`);
});

test("G21: a proof ends after ten minutes, and a flood of proofs leaves the newest 4,096", () => {
  const { addresses } = nodeOf("n", 1);
  addresses.prove(VICTIM, 0);
  assert.ok(addresses.isProved(VICTIM, 600_000));
  assert.ok(!addresses.isProved(VICTIM, 600_001));
  addresses.prove(VICTIM, 0);
  const others = Array.from({ length: 4_096 }, (_, at) => ({ host: "127.0.0.3", port: 1 + at }));
  for (const address of others) addresses.prove(address, 0);
  assert.ok(!addresses.isProved(VICTIM, 0));
  assert.ok(others.every((address) => addresses.isProved(address, 0)));
});
