/** What somebody without the key can try against sealed gossip, and the counter that shows it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "@caucus/base";
import { aesGcm, type Chitchat, type SealCrypto } from "../src/index.ts";
import { decodeSealHeader, encodeMessage } from "../src/wire.ts";
import {
  OTHER_KEY,
  REQUIRED,
  type Recording,
  refusals,
  seenBy,
  type TappedCluster,
  tappedCluster,
} from "./tapped-cluster.ts";

const STRANGER = { host: "10.0.0.9", port: 9 };

function messagesTo(node: Chitchat, sent: readonly Recording[]): Uint8Array[] {
  return sent
    .filter(({ to }) => to.port === node.listenAddress.port)
    .map(({ datagram }) => datagram)
    .filter((datagram) => decodeSealHeader(datagram)?.kind === "message");
}

/** A Syn of `b` that `a` would believe, but has not got. */
function withhold({ a, b, cluster, sent }: TappedCluster): Uint8Array {
  cluster.network.setFaults({ lossRate: 1 });
  b.gossip(a.listenAddress);
  cluster.network.setFaults({});
  return (sent.at(-1) as Recording).datagram;
}

/** Checks that the node believes none of the datagrams. Returns how many it has sent in reply. */
function attack(node: Chitchat, datagrams: readonly Uint8Array[]): number {
  // The state includes the node's heartbeat, which rises with every message that it reads.
  const [state, { datagramsSent }] = [node.stateJson(), node.stats()];
  for (const datagram of datagrams) node.receive(datagram, STRANGER);
  assert.equal(node.stateJson(), state);
  return node.stats().datagramsSent - datagramsSent;
}

test("G26: a plain Syn is dropped without a reply", async () => {
  const { a } = await tappedCluster();
  assert.equal(attack(a, [encodeMessage({ kind: "syn", clusterId: a.clusterId, digest: [] })]), 0);
  assert.deepEqual(refusals(a), { plain: 1 });
});

test("G26: gossip under another key is dropped, and logged once with both ids", async () => {
  const warnings: unknown[] = [];
  const logger = { ...silentLogger, warn: (_: string, fields?: object) => warnings.push(fields) };
  const { a, cluster } = await tappedCluster({ logger });
  const other = await cluster.start(2, { seal: { ...REQUIRED, keys: () => [OTHER_KEY] } });
  cluster.time.runFor(5_000);
  assert.deepEqual(refusals(a), { unknown_key: other.stats().datagramsSent });
  assert.deepEqual([other.stats().datagramsReceived, a.nodeStates().length], [0, 2]);
  assert.deepEqual(warnings, [
    { address: "127.0.0.1:10003", keyId: "fffe0001", ownKeyIds: "0a0b0c0d" },
  ]);
});

test("G30: forged addresses fill neither the log nor the list of nodes with other keys", async () => {
  let warnings = 0;
  const { a, cluster } = await tappedCluster({
    logger: { ...silentLogger, warn: () => warnings++ },
  });
  const plain = encodeMessage({ kind: "bad-cluster" });
  for (let port = 1; port <= 1_000; port++) a.receive(plain, { ...STRANGER, port });
  assert.deepEqual([warnings, a.keyMismatches().length], [16, 16]);
  cluster.time.runFor(61_000);
  assert.deepEqual(a.keyMismatches(), []);
});

test("G26: a datagram with any one bit flipped is dropped, and the original still counts", async () => {
  const tapped = await tappedCluster();
  const { a } = tapped;
  const original = withhold(tapped);
  const flipped = Array.from({ length: original.length * 8 }, (_, bit) =>
    original.map((byte, at) => (at === bit >> 3 ? byte ^ (1 << (bit & 7)) : byte)),
  );
  assert.equal(attack(a, flipped), 0);
  const { bad_tag = 0, malformed = 0, replayed = 0, ...others } = refusals(a);
  assert.deepEqual(others, { unknown_key: 32 });
  assert.equal(bad_tag + malformed + replayed + 32, flipped.length);
  assert.ok(bad_tag > 1_000);
  assert.throws(() => attack(a, [original]), assert.AssertionError);
});

test("G26: a datagram whose tag is cut is dropped", async () => {
  const tapped = await tappedCluster();
  const { a, sent } = tapped;
  const cut = (datagram: Uint8Array) => [4, 8, 12].map((bytes) => datagram.slice(0, -bytes));
  assert.equal(attack(a, cut((sent[0] as Recording).datagram)), 0);
  assert.deepEqual(refusals(a), { malformed: 3 }, "a hello is then too short");
  assert.equal(attack(a, cut(withhold(tapped))), 0);
  assert.deepEqual(refusals(a), { malformed: 3, bad_tag: 3 });
});

test("G28: a datagram that is sent again, or back to its sender, is dropped", async () => {
  const { a, sent } = await tappedCluster();
  assert.equal(
    attack(
      a,
      sent.map(({ datagram }) => datagram),
    ),
    0,
  );
  assert.deepEqual(refusals(a), { replayed: sent.length });
});

test("G29: what was sent to an earlier run, or to another node, only gets a greeting", async () => {
  const { a, cluster, sent } = await tappedCluster();
  const recorded = messagesTo(a, sent);
  await a.close();
  for (const node of [await cluster.start(0), await cluster.start(2)]) {
    assert.equal(attack(node, recorded), 1);
    assert.equal(node.stats().seal?.greetingsSent, 1);
    assert.deepEqual(refusals(node), { stale_session: recorded.length });
  }
});

test("G29: recordings bring back neither a forgotten node nor a deleted key", async () => {
  const graces = { deadNodeGraceMs: 10_000, markedForDeletionGraceMs: 10_000 };
  const tapped = await tappedCluster({ ...graces, seal: { ...REQUIRED, ageMsMax: 5_000 } });
  const { a, b, cluster, sent } = tapped;
  b.set("color", "red");
  cluster.time.runFor(1_000);
  assert.equal(seenBy(a, b, "color"), "red");
  b.delete("color");
  cluster.time.runFor(12_000);
  attack(a, messagesTo(a, sent));
  assert.equal(seenBy(a, b, "color"), undefined);
  // Its heartbeat is the highest ever, and no replay window has seen it.
  const withheld = withhold(tapped);
  await b.close();
  cluster.time.runFor(60_000);
  assert.equal(a.nodeStates().length, 1);
  attack(a, [withheld]);
  assert.equal(refusals(a).stale_session, 1);
});

test("G28, G30: a full table refuses new senders until old ones can safely be forgotten", async () => {
  const { a, b, cluster, sent } = await tappedCluster({
    seal: { ...REQUIRED, ageMsMax: 5_000, sessionsMax: 1 },
  });
  const recorded = messagesTo(a, sent);
  await b.close();
  const c = await cluster.start(2, { keyValues: { here: "yes" } });
  cluster.time.runFor(4_000);
  assert.deepEqual(refusals(a), { no_room: c.stats().datagramsSent });
  cluster.time.runFor(3_000);
  assert.equal(seenBy(a, c, "here"), "yes");
  await c.close();
  cluster.time.runFor(6_000);
  attack(a, recorded);
  assert.equal(refusals(a).stale_session, recorded.length);
});

test("G15: under 20,000 forged datagrams a second, rounds go on and nobody seems dead", async () => {
  const tapped = await tappedCluster();
  const { time } = tapped.cluster;
  // A slow machine: it is busy for 1 ms with each forgery that it tries to open.
  let busyUntilMs = 0;
  const monotonicMs = (): number => Math.max(time.monotonicMs(), busyUntilMs);
  const crypto: SealCrypto = {
    ...aesGcm,
    cipher(key, session) {
      busyUntilMs = monotonicMs() + 1;
      return aesGcm.cipher(key, session);
    },
  };
  const timers = { monotonicMs, startTimer: time.startTimer.bind(time) };
  const node = await tapped.cluster.start(2, { crypto, timers, initialIntervalMs: 300 });
  time.runFor(3_000);
  const events: unknown[] = [];
  node.subscribeMembership((event) => events.push(event));
  const forged = withhold(tapped).fill(7, 16);
  const { rounds } = node.stats();
  for (let ms = 0; ms < 5_000; ms++) {
    for (let count = 0; count < 20; count++) node.receive(forged, STRANGER);
    time.runFor(1);
  }
  assert.deepEqual([events, node.liveNodes().length, node.stats().rounds - rounds], [[], 3, 10]);
  const { datagramsDropped } = node.stats();
  assert.ok(datagramsDropped > 95_000);
  assert.deepEqual(refusals(node), { bad_tag: 100_000 - datagramsDropped });
});

test("G30: an address gets ten greetings a second, none longer than what came", async () => {
  const { a, cluster, sent } = await tappedCluster({ gossipIntervalMs: 10 });
  const recorded = messagesTo(a, sent).slice(0, 500);
  const node = await cluster.start(2, { seeds: [] });
  for (const datagram of recorded) {
    node.receive(datagram, STRANGER);
    cluster.time.runFor(2);
  }
  const lengths = sent.filter(({ to }) => to === STRANGER).map(({ datagram }) => datagram.length);
  assert.deepEqual([lengths.length, node.stats().seal?.greetingsSent], [10, 10]);
  assert.ok(sent.every(({ datagram }) => datagram.length >= Math.max(...lengths)));
});
