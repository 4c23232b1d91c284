/** Sealed gossip among nodes that belong together: its bytes, sizes, modes and keys. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { aesGcm, type Chitchat, createChitchat, type SealKey } from "../src/index.ts";
import { decodeSealHeader } from "../src/wire.ts";
import {
  KEY,
  MIXED,
  OTHER_KEY,
  REQUIRED,
  refusals,
  seenBy,
  tappedCluster,
} from "./tapped-cluster.ts";

/** With this, a silence of a few seconds is taken for death. */
const WATCHFUL = { initialIntervalMs: 500 };

function noteDeaths(node: Chitchat, deaths: string[]): void {
  node.subscribeMembership((event) => {
    if (event.kind === "node-down" && !event.hasLeft) deaths.push(event.id.nodeId);
  });
}

test("G27: keys spread, nothing of them is readable, and no counter is used twice", async () => {
  const { a, b, cluster, sent } = await tappedCluster({ keyValues: { color: "vermilion" } }, 8);
  assert.equal(seenBy(a, b, "color"), "vermilion");
  for (const node of cluster.nodes)
    assert.deepEqual([node.liveNodes().length, refusals(node)], [8, {}]);
  assert.doesNotMatch(
    Buffer.concat(sent.map(({ datagram }) => datagram)).toString("latin1"),
    /vermilion|node-100/,
  );
  const headers = sent.map(({ datagram }) => decodeSealHeader(datagram));
  assert.equal(
    new Set(headers.map((one) => `${one?.sender.session} ${one?.counter}`)).size,
    sent.length,
  );
});

test("a hello has the bytes that docs/wire/sealed-gossip.md gives as its example", async () => {
  const crypto = { ...aesGcm, randomBytes: (length: number) => new Uint8Array(length).fill(3) };
  const { sent } = await tappedCluster({ crypto });
  assert.equal(
    Buffer.from(sent[0]?.datagram ?? []).toString("hex"),
    "ca5e01010d0c0b0a010000000000000003030303030303030303030300000000000000000000000000000000" +
      "7ddbc0a9fd8520c45f875bd44610f744736cfc7f",
  );
});

test("a node that joins, restarts or leaves loses no round to greetings", async () => {
  const { a, b, cluster } = await tappedCluster({ keyValues: { color: "red" } });
  await a.close();
  const back = await cluster.start(0, { generationId: 2n });
  cluster.time.runFor(500);
  assert.equal(seenBy(back, b, "color"), "red");
  const c = await cluster.start(2);
  cluster.time.runFor(0);
  assert.equal(seenBy(c, b, "color"), "red");
  await cluster.during(c.leave());
  assert.equal(back.nodeStates().at(-1)?.hasLeft, true);
});

test("over UDP, a seed may answer from another address than it was asked at", {
  timeout: 10_000,
}, async (t) => {
  const options = { seal: REQUIRED, gossipIntervalMs: 20 };
  const a = await createChitchat({ ...options, nodeId: "a" });
  t.after(() => a.close());
  const b = await createChitchat({
    ...options,
    nodeId: "b",
    seeds: [`0.0.0.0:${a.listenAddress.port}`],
  });
  t.after(() => b.close());
  for await (const live of b.liveNodeChanges()) if (live.length === 2) break;
});

test("G1: the largest value of a sealed node arrives; a larger one holds nothing back", async () => {
  const { a, b, cluster } = await tappedCluster({ seal: MIXED });
  const text = (length: number): string => randomBytes(length).toString("base64").slice(0, length);
  const lengthMax = 65_371;
  assert.throws(() => b.set("k", text(lengthMax + 1)), { code: "invalid_argument" });
  b.set("k", text(lengthMax));
  const keyValues = { k: text(lengthMax + 60), later: "yes" };
  const plain = await cluster.start(2, { seal: undefined, keyValues });
  const strict = await cluster.start(3, { seal: REQUIRED });
  cluster.time.runFor(5_000);
  assert.equal(seenBy(strict, b, "k")?.length, lengthMax);
  assert.equal(seenBy(a, plain, "later"), "yes");
  assert.deepEqual(
    [seenBy(strict, plain, "k"), seenBy(strict, plain, "later")],
    [undefined, "yes"],
  );
});

test("G31: from plain to mixed to required and back, node by node, nobody seems dead", async () => {
  const { cluster, sent } = await tappedCluster({ ...WATCHFUL, seal: undefined }, 5);
  const deaths: string[] = [];
  for (const node of cluster.nodes) noteDeaths(node, deaths);
  let generationId = 1n;
  for (const seal of [MIXED, REQUIRED, MIXED, undefined]) {
    for (const [index, node] of cluster.nodes.entries()) {
      await cluster.during(node.leave());
      noteDeaths(await cluster.start(index, { seal, generationId: ++generationId }), deaths);
      cluster.time.runFor(6_000);
      assert.deepEqual(
        cluster.nodes.map((one) => one.liveNodes().length),
        [5, 5, 5, 5, 5],
      );
    }
    sent.length = 0;
    cluster.time.runFor(1_000);
    const kinds = new Set(sent.map(({ datagram }) => decodeSealHeader(datagram)?.kind));
    assert.deepEqual([...kinds], [seal && "message"], "nodes that can seal do so");
  }
  assert.deepEqual(deaths, []);
});

test("a mixed node counts its plain peers, and sends them few datagrams that they can't read", async () => {
  const { a, cluster } = await tappedCluster({ seal: MIXED });
  assert.equal(a.stats().seal?.plainPeers, 0);
  const plain = await cluster.start(2, { seal: undefined });
  cluster.time.runFor(29_000);
  assert.deepEqual([a.stats().seal?.plainPeers, plain.stats().malformed], [1, 2 * 3]);
});

test("G31: the key changes in three steps without a refused datagram; then the old one is out", async () => {
  const { cluster } = await tappedCluster(WATCHFUL, 0);
  const rings: (readonly SealKey[])[] = [[KEY], [KEY], [KEY]];
  const deaths: string[] = [];
  for (const index of rings.keys()) {
    noteDeaths(
      await cluster.start(index, { seal: { ...REQUIRED, keys: () => rings[index] ?? [] } }),
      deaths,
    );
  }
  for (const ring of [[KEY, OTHER_KEY], [OTHER_KEY, KEY], [OTHER_KEY]]) {
    for (const index of rings.keys()) {
      rings[index] = ring;
      cluster.time.runFor(5_000);
    }
  }
  assert.deepEqual([deaths, cluster.nodes.map(refusals)], [[], [{}, {}, {}]]);
  const [first] = cluster.nodes as [Chitchat];
  rings[2] = [KEY];
  cluster.time.runFor(10_000);
  assert.deepEqual([first.liveNodes().length, first.keyMismatches()[0]?.keyId], [2, KEY.id]);
  rings[2] = [OTHER_KEY];
  cluster.time.runFor(3_000);
  assert.deepEqual([first.liveNodes().length, first.keyMismatches()], [3, []]);
});

test("wrong keys are refused at the start, without being shown", async () => {
  const start = (keys: SealKey[]) =>
    createChitchat({ nodeId: "a", seal: { ...REQUIRED, keys: () => keys } });
  await assert.rejects(start([]), /number of seal.keys must be at least 1/);
  await assert.rejects(start([{ id: -1, key: new Uint8Array(16) }]), {
    message:
      "the id of a seal key must be an integer from 0 to 2^32 - 1, not -1; " +
      "the length of a seal key must be 32 bytes, not 16",
  });
});
