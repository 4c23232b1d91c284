/** The message streams over real sockets: T6 to T11 of docs/spec/rpc.md. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { afterEach, test } from "node:test";
import { RELEASE } from "@caucus/base";
import { eventually } from "@caucus/base/testing";
import { encodeMessages, type Receipts, type ReceiptTable } from "@caucus/raft";
import { numbered, numbersOf, RecordingHandler } from "@caucus/raft/testing";
import { Client, type ClientDuplexStream, credentials } from "@grpc/grpc-js";
import { PEER_PROTOCOL } from "../src/grpc/protocol.ts";
import type { HelloMessage, PeerAnswerMessage, PeerMessage } from "../src/messages/proto-types.ts";
import { peerService } from "../src/messages/service-definitions.ts";
import type { PeerLinkStatus } from "../src/peers/grpc-peer-transport.ts";
import { MemoryLogger } from "./memory-logger.ts";
import { startMuteServer } from "./mute-server.ts";
import {
  CLUSTER,
  connect,
  isOpen,
  keyOf,
  startNode,
  type TestNode,
  type TestNodeOptions,
} from "./test-node.ts";

const OTHER_CLUSTER = "c0000000000000000000000000000002";

const stops: (() => Promise<void> | void)[] = [];

afterEach(async () => {
  await Promise.all(stops.splice(0).map((stop) => stop()));
});

async function start(options: TestNodeOptions): Promise<TestNode> {
  const node = await startNode(options);
  stops.push(node.stop);
  return node;
}

/** A stream on which a test can send any message, unlike the transport. */
function rawStream(node: TestNode): {
  call: ClientDuplexStream<PeerMessage, PeerAnswerMessage>;
  answers: PeerAnswerMessage[];
} {
  const client = new Client(node.member.rpcAddress, credentials.createInsecure());
  const { path, requestSerialize, responseDeserialize } = peerService.Messages;
  const call: ClientDuplexStream<PeerMessage, PeerAnswerMessage> = client.makeBidiStreamRequest(
    path,
    requestSerialize,
    responseDeserialize,
  );
  const answers: PeerAnswerMessage[] = [];
  call.on("data", (answer: PeerAnswerMessage) => answers.push(answer));
  call.on("error", () => {});
  stops.push(() => {
    call.cancel();
    client.close();
  });
  return { call, answers };
}

function hello(node: TestNode, change: Partial<HelloMessage> = {}): PeerMessage {
  const member = { key: keyOf(9), label: 9, rpcAddress: "127.0.0.1:1", apiAddress: "" };
  const { key } = node.member;
  return {
    hello: {
      ...{ protocol: PEER_PROTOCOL, cluster: CLUSTER, member, expectedKey: key, startCounter: 5 },
      release: RELEASE,
      ...change,
    },
  };
}

/**
 * Opens a stream as a member whose disk holds `held`. Returns what the disk holds
 * after the welcome.
 */
async function welcomed(
  node: TestNode,
  held: Receipts = {},
  change: Partial<HelloMessage> = {},
  { answers, call } = rawStream(node),
): Promise<Receipts> {
  call.write(hello(node, change));
  await eventually("the receipt", () => answers.length === 1);
  const number = answers[0]?.receipt?.number ?? assert.fail(JSON.stringify(answers));
  call.write({ noted: { number, receipts: held } });
  await eventually("the welcome", () => answers.length === 2);
  assert.ok(answers[1]?.welcome, JSON.stringify(answers[1]));
  return { ...held, [node.member.key]: number };
}

function diskOf(node: TestNode): ReceiptTable {
  return node.registry.receipts.table;
}

function numberOf(receipts: Receipts, giver: TestNode): number {
  return receipts[giver.member.key] ?? 0;
}

test("T6: another cluster is refused, by the name of the own one", async () => {
  const b = await start({ label: 2, handler: new RecordingHandler() });
  const logger = new MemoryLogger();
  const a = await start({ label: 1, cluster: OTHER_CLUSTER, logger });
  a.transport.setPeers([b.member]);
  await eventually("the refusal is logged", () => logger.count(/belongs to cluster/) === 1);
  assert.match(
    logger.lines[0] ?? "",
    new RegExp(`belongs to cluster ${CLUSTER}, not ${OTHER_CLUSTER}`),
  );
  assert.notEqual(a.transport.peerStatus(b.member.key)?.state, "open");
});

test("T6: a wrong key at the address is reported once, by the name of the real one", async () => {
  const b = await start({ label: 2, handler: new RecordingHandler() });
  const logger = new MemoryLogger();
  const a = await start({ label: 1, logger, config: { reconnectMaxMs: 30 } });
  const { rpcAddress } = b.member;
  a.transport.setPeers([{ ...b.member, key: keyOf(3) }]);
  const { answers, call } = rawStream(b);
  call.write(hello(b, { expectedKey: keyOf(3) }));
  await eventually("an answer", () => answers.length === 1);
  assert.equal(answers[0]?.refusal?.key, b.member.key);
  await eventually("it is logged", () => logger.lines.length > 0);
  // Ten times the maximum back-off, so there have been many attempts by then.
  const later = performance.now() + 300;
  await eventually("some attempts later", () => performance.now() > later);
  assert.deepEqual(logger.lines, [
    `the node at ${rpcAddress} has key ${keyOf(2)}, not ${keyOf(3)}`,
  ]);
  assert.match(a.transport.peerStatus(keyOf(3))?.refusal ?? "", /has key .*, not/);
});

test("T7: a disk that lacks a receipt which it once held is refused, however often it was started", async () => {
  const logger = new MemoryLogger();
  const b = await start({ label: 2, handler: new RecordingHandler(), logger });
  const stream = rawStream(b);
  const first = await welcomed(b, {}, {}, stream);
  stream.call.end();
  await once(stream.call, "end");
  assert.deepEqual(await welcomed(b, first), first, "one receipt for one start");
  const next = await welcomed(b, first, { startCounter: 6 });
  assert.ok(numberOf(next, b) > numberOf(first, b));
  for (const startCounter of [6, 7, 99]) {
    const { answers, call } = rawStream(b);
    call.write(hello(b, { startCounter }));
    await eventually("the receipt", () => answers.length === 1);
    const number = answers[0]?.receipt?.number ?? 0;
    call.write({ noted: { number, receipts: first } });
    await eventually("an answer", () => answers.length === 2);
    assert.equal(answers[1]?.refusal?.reason, "OLD_COPY");
  }
  assert.equal(logger.count(/member 0+9 runs on an old copy of its data directory/), 3);
  await welcomed(b, next, { startCounter: 7 });
});

test("T7: what another member knows is enough to refuse a copy, and tells the copy what it is", async () => {
  const handler = new RecordingHandler();
  const original = await start({ label: 1, handler, receipts: {} });
  const witness = await start({ label: 2, handler: new RecordingHandler() });
  const away = await start({ label: 3, handler: new RecordingHandler() });
  await connect(original, witness);
  await original.stop();
  await connect(witness, away);
  let told = 0;
  const copy = await start({ label: 1, handler, startCounter: 9, outdated: () => told++ });
  copy.transport.setPeers([away.member]);
  await eventually("it is told", () => told > 0);
  assert.equal(isOpen(copy, away), false);
});

test("T7: a copy that is let in by one who can't know is out as soon as somebody tells", async () => {
  const held = { [keyOf(1)]: { [keyOf(3)]: 7 } };
  const handler = new RecordingHandler();
  const away = await start({ label: 2, handler });
  let told = 0;
  const outdated = (): void => void told++;
  const copy = await start({ label: 1, handler: new RecordingHandler(), outdated });
  copy.transport.setPeers([away.member]);
  await eventually("the copy is let in", () => isOpen(copy, away));
  const witness = await start({ label: 3, handler: new RecordingHandler(), receipts: held });
  away.transport.setPeers([witness.member]);
  await eventually("the next message of the copy ends it", () => {
    copy.transport.send(numbered(copy.member.key, away.member.key, 1));
    return told > 0 && !isOpen(copy, away);
  });
});

test("T7: a standing stream is given a new receipt, so that a copy made meanwhile is noticed", async () => {
  const config = { receiptEveryMs: 20 };
  const a = await start({ label: 1, handler: new RecordingHandler() });
  const b = await start({ label: 2, handler: new RecordingHandler(), config });
  a.transport.setPeers([b.member]);
  await eventually("the stream stands", () => isOpen(a, b));
  const copied = a.registry.receipts.held;
  await eventually("it is known", () => {
    const known = b.registry.receipts.known(a.member.key);
    return numberOf(known, b) > numberOf(copied, b);
  });
  assert.ok(isOpen(a, b));
});

test("T7: a copy that calls from elsewhere draws nothing away from the original", async () => {
  const a = await start({ label: 1, handler: new RecordingHandler() });
  const b = await start({ label: 2, handler: new RecordingHandler() });
  await connect(a, b);
  const { answers, call } = rawStream(b);
  call.write(hello(b, { member: { ...a.member, rpcAddress: "127.0.0.1:1" }, startCounter: 9 }));
  await eventually("the receipt", () => answers.length === 1);
  assert.ok(isOpen(b, a));
  call.write({ noted: { number: answers[0]?.receipt?.number ?? 0, receipts: {} } });
  await eventually("an answer", () => answers.length === 2);
  assert.equal(answers[1]?.refusal?.reason, "OLD_COPY");
  assert.ok(isOpen(b, a));
  assert.equal(b.transport.addressOf(a.member.key), a.member.rpcAddress);
});

test("T24: nobody takes a member's place while it answers at its address", async () => {
  const handler = new RecordingHandler();
  const a = await start({ label: 1, handler: new RecordingHandler() });
  const b = await start({ label: 2, handler });
  await connect(a, b);
  const { key } = a.member;
  // The reply to `identify` contains everything needed to impersonate the member.
  const copied = diskOf(a)[key] ?? {};
  for (const startCounter of [1, 2, 1_000_000]) {
    const { answers, call } = rawStream(b);
    call.write(hello(b, { member: { ...a.member, rpcAddress: "127.0.0.1:1" }, startCounter }));
    await eventually("the receipt", () => answers.length === 1);
    call.write({ noted: { number: answers[0]?.receipt?.number ?? 0, receipts: copied } });
    await eventually("the refusal", () => answers.length === 2);
    assert.match(answers[1]?.refusal?.message ?? "", /answers at its own address/);
  }
  assert.equal(handler.refusals.length, 3);
  assert.equal(b.registry.startCounterOf(key), 1);
  assert.ok(isOpen(a, b) && isOpen(b, a));
  await a.stop();
  const { rpcAddress: address } = a.member;
  const again = { handler: new RecordingHandler(), startCounter: 2, address, receipts: diskOf(a) };
  const back = await start({ label: 1, ...again });
  await connect(back, b);
});

test("T20: a frame before the receipt is noted does not count", async () => {
  const handler = new RecordingHandler();
  const b = await start({ label: 2, handler });
  const header = { cluster: CLUSTER, from: keyOf(9), to: b.member.key };
  const frame = (number: number): PeerMessage => ({
    frame: encodeMessages(header, [numbered(header.from, header.to, number)]),
  });
  const { answers, call } = rawStream(b);
  call.write(hello(b));
  call.write(frame(1));
  await eventually("the receipt", () => answers.length === 1);
  call.write({ noted: { number: answers[0]?.receipt?.number ?? 0, receipts: {} } });
  await eventually("the welcome", () => answers[1]?.welcome != null);
  call.write(frame(2));
  await eventually("a message", () => handler.messages.length > 0);
  assert.deepEqual(numbersOf(handler.messages), [2]);
});

test("T6: another protocol, an own key, a bad member and a missing handshake are refused", async () => {
  const b = await start({ label: 2, handler: new RecordingHandler() });
  const bad = { key: "no", label: 9, rpcAddress: "", apiAddress: "" };
  const attempts: readonly [PeerMessage, RegExp][] = [
    [hello(b, { protocol: 1 }), /version 2 of the peer protocol, not 1: run compatible versions/],
    [hello(b, { member: { ...b.member } }), /the caller has the same key as this node/],
    [hello(b, { member: bad }), /member.key must be 32 lowercase hex digits, not "no"/],
    [hello(b, { member: null }), /member is missing/],
    [{ frame: new Uint8Array(3) }, /version 2 of the peer protocol, not 0/],
  ];
  for (const [message, expected] of attempts) {
    const { answers, call } = rawStream(b);
    call.write(message);
    await eventually(`an answer like ${expected}`, () => answers.length === 1);
    assert.match(answers[0]?.refusal?.message ?? "", expected);
  }
});

test("T6: before a member runs Raft peers hear that it is starting, then get in", async () => {
  const a = await start({ label: 1, handler: new RecordingHandler() });
  const b = await start({ label: 2 });
  a.transport.setPeers([b.member]);
  const refusal = (): string => a.transport.peerStatus(b.member.key)?.refusal ?? "";
  await eventually("the refusal", () => /this node is starting/.test(refusal()));
  b.server.setPeerHandler(new RecordingHandler());
  await eventually("the stream", () => isOpen(a, b));
  assert.equal(refusal(), "");
});

test("T8: a frame for another key or cluster is dropped and answered with the own key", async () => {
  const handler = new RecordingHandler();
  const b = await start({ label: 2, handler });
  const from = keyOf(9);
  let receipts: Receipts = {};
  for (const [cluster, to] of [
    [CLUSTER, keyOf(7)],
    [OTHER_CLUSTER, keyOf(2)],
  ] as const) {
    const stream = rawStream(b);
    receipts = await welcomed(b, receipts, {}, stream);
    stream.call.write({ frame: encodeMessages({ cluster, from, to }, [numbered(from, to, 1)]) });
    await eventually("the refusal", () => stream.answers.length === 3);
    assert.equal(stream.answers[2]?.refusal?.key, b.member.key);
  }
  const damaged = rawStream(b);
  await welcomed(b, receipts, {}, damaged);
  damaged.call.write({ frame: Uint8Array.of(1, 2, 3) });
  await eventually("the refusal", () => damaged.answers.length === 3);
  assert.equal(handler.messages.length, 0);
});

test("T9: a peer that restarts on its port is reached again within 500 ms", async () => {
  const a = await start({ label: 1, handler: new RecordingHandler() });
  const first = await start({ label: 2, handler: new RecordingHandler() });
  await connect(a, first);
  await first.stop();
  await eventually("the loss is seen", () => !isOpen(a, first));
  // Long enough for the back-off to have reached its maximum.
  const down = performance.now() + 1_200;
  await eventually("it is down for a while", () => performance.now() > down);
  const handler = new RecordingHandler();
  const { rpcAddress: address } = first.member;
  const receipts = diskOf(first);
  const second = await start({ label: 2, handler, startCounter: 2, address, receipts });
  second.transport.setPeers([a.member]);
  await eventually("a's stream stands again", () => isOpen(a, second), 500);
  a.transport.send(numbered(a.member.key, second.member.key, 7));
  await eventually("a message arrives", () => numbersOf(handler.messages).includes(7));
});

test("T9: a peer that comes back elsewhere is found by its own call", async () => {
  const a = await start({ label: 1, handler: new RecordingHandler() });
  const first = await start({ label: 2, handler: new RecordingHandler() });
  await connect(a, first);
  await first.stop();
  const handler = new RecordingHandler();
  const second = await start({ label: 2, handler, startCounter: 2, receipts: diskOf(first) });
  second.transport.setPeers([a.member]);
  await eventually("a's stream stands again", () => isOpen(a, second));
});

test("T9: a member that is not in the configuration is answered where it called from", async () => {
  const leader = new RecordingHandler();
  const a = await start({ label: 1, handler: leader });
  const b = await start({ label: 2, handler: new RecordingHandler() });
  a.transport.setPeers([b.member]);
  await eventually("a has called b", () => isOpen(a, b));
  b.transport.send(numbered(b.member.key, a.member.key, 3));
  await eventually("the answer arrives", () => numbersOf(leader.messages).includes(3));
});

test("T21: a member is found where others say that it is, if its handshake proves it", async () => {
  const a = await start({ label: 1, handler: new RecordingHandler() });
  const b = await start({ label: 2, handler: new RecordingHandler() });
  const other = await start({ label: 3, handler: new RecordingHandler() });
  const gone = { ...b.member, rpcAddress: "127.0.0.1:1" };
  a.transport.setPeers([gone]);
  await eventually("it is missed", () => a.transport.silentMs(gone.key) > 50);
  a.transport.suggest(gone.key, other.member.rpcAddress);
  await eventually("the other is asked", () =>
    /has key .*, not/.test(a.transport.peerStatus(gone.key)?.refusal ?? ""),
  );
  a.transport.suggest(gone.key, b.member.rpcAddress);
  await eventually("a's stream stands", () => isOpen(a, b));
  assert.equal(a.transport.silentMs(gone.key), 0);
  assert.equal(a.transport.addressOf(gone.key), b.member.rpcAddress);
  // Suggestions are ignored for a member that can be reached, and for strangers.
  a.transport.suggest(gone.key, other.member.rpcAddress);
  a.transport.suggest(other.member.key, other.member.rpcAddress);
  assert.ok(isOpen(a, b));
  assert.equal(a.transport.peerStatus(other.member.key), undefined);
});

test("T10: a full queue drops, and never blocks or throws", async () => {
  const config = { queueMessagesMax: 10 };
  const a = await start({ label: 1, handler: new RecordingHandler(), config });
  const handler = new RecordingHandler();
  const b = await start({ label: 2, handler });
  await connect(a, b);
  for (let number = 0; number < 50; number++) {
    a.transport.send(numbered(a.member.key, b.member.key, number));
  }
  await eventually("what fits arrives", () => handler.messages.length === 10);
  assert.deepEqual(numbersOf(handler.messages), [0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
  assert.equal(a.transport.peerStatus(b.member.key)?.dropped, 40);
  a.transport.send(numbered(a.member.key, b.member.key, 50));
  await eventually("the next arrives", () => handler.messages.length === 11);
});

test("T10: a peer that takes connections and says nothing is given up, its queue bounded", async () => {
  const mute = await startMuteServer();
  stops.push(mute.stop);
  const config = { handshakeTimeoutMs: 100, queueMessagesMax: 5 };
  const a = await start({ label: 1, handler: new RecordingHandler(), config });
  a.transport.setPeers([{ key: keyOf(2), label: 2, rpcAddress: mute.address, apiAddress: "" }]);
  const status = (): PeerLinkStatus | undefined => a.transport.peerStatus(keyOf(2));
  assert.equal(status()?.state, "connecting");
  for (let number = 0; number < 8; number++) {
    a.transport.send(numbered(a.member.key, keyOf(2), number));
  }
  assert.equal(status()?.dropped, 3);
  await eventually("it is given up and tried again", () => mute.sockets.length > 1);
  assert.equal(status()?.dropped, 8);
});

test("T11: a peer that is removed gets the last answers, and is called no more; contact is measured", async () => {
  const handler = new RecordingHandler();
  const config = { leaveTakingMs: 300 };
  const a = await start({ label: 1, handler: new RecordingHandler(), config });
  const b = await start({ label: 2, handler });
  await connect(a, b);
  assert.ok((a.transport.lastContactMs(b.member.key) ?? Infinity) < 5_000);
  a.transport.setPeers([a.member]);
  a.transport.send(numbered(a.member.key, b.member.key, 5));
  await eventually("its last answer", () => numbersOf(handler.messages).includes(5));
  await eventually("the end", () => a.transport.peerStatus(b.member.key) === undefined);
});

test("T39: a peer takes announcements while its stream is open", async () => {
  const handler = new RecordingHandler();
  const [one, two] = [await start({ label: 1 }), await start({ label: 2, handler })];
  const [from, to] = [one.member.key, two.member.key];
  const announce = (index: number) => ({ kind: "announce", from, to, term: 1, index }) as const;
  one.transport.setPeers([one.member, two.member]);
  assert.equal(one.transport.takesAnnouncements(to), false);
  await eventually("the stream stands", () => isOpen(one, two));
  one.transport.send(announce(2));
  await eventually("one has come", () => handler.messages.length > 0);
  assert.deepEqual(handler.messages, [announce(2)]);
  await two.stop();
  await eventually("the offer ends with its stream", () => !one.transport.takesAnnouncements(to));
});

test("N57: members of an older release are refused in both directions, named or not", async () => {
  const one = await start({ label: 1, handler: new RecordingHandler() });
  const two = await start({ label: 2, handler: new RecordingHandler() });
  one.registry.setMembers([{ ...two.member, key: keyOf(9) }]);
  for (const [release, told] of [
    ["0.8.0", /^node 9 runs Caucus 0\.8\.0, but .* upgrade through /],
    ["", /^node 9 runs Caucus 0\.9\.0 or earlier, but .* upgrade through /],
    [RELEASE, /^$/],
  ] as const) {
    const { answers, call } = rawStream(one);
    call.write(hello(one, { release }));
    await eventually("an answer", () => answers.length > 0);
    assert.match(answers[0]?.refusal?.message ?? "", told);
  }
  const { releases } = one.registry;
  const judge = releases.judge.bind(releases);
  releases.judge = (who, key) => judge(who, key, "");
  one.transport.setPeers([one.member, two.member]);
  await eventually("the link is refused", () =>
    assert.match(one.transport.peerStatus(two.member.key)?.refusal ?? "", /0\.9\.0 or earlier/),
  );
  assert.equal(isOpen(one, two), false);
});
