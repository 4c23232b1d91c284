/**
 * A stranger sends messages that no real node would send. It knows the cluster's id and keys, which
 * every node reveals to anyone who asks.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { createSeededRng, RELEASE, silentLogger } from "@caucus/base";
import { SnapshotChunkWriter } from "@caucus/kv";
import type { Member, Message, SnapshotOutcome } from "@caucus/raft";
import {
  GrpcNodeCalls,
  GrpcPeerTransport,
  type Identity,
  PeerRegistry,
  ReceiptBook,
} from "@caucus/rpc";
import { createSecret, NodeSecurity } from "@caucus/security";
import {
  followersOf,
  formCluster,
  formSecuredCluster,
  get,
  identityOf,
  isReady,
  leaderOf,
  put,
  type TestNode,
  until,
  withNodes,
} from "./test-cluster.ts";

const STRANGER: Member = {
  key: "f".repeat(32),
  label: 9,
  rpcAddress: "127.0.0.1:9",
  apiAddress: "",
};

/** The transport of a stranger that pretends to be `member` and knows the receipts of its disk. */
function transportOf(
  { cluster = "", receipts }: Pick<Identity, "cluster" | "receipts">,
  member: Member,
  members: readonly Member[],
  security?: NodeSecurity,
): GrpcPeerTransport {
  const save = (): Promise<void> => Promise.resolve();
  const { key } = member;
  const table = { [key]: receipts[key] ?? {} };
  const book = { self: key, startCounter: 9, table, save, outdated: () => {} };
  const transport = new GrpcPeerTransport({
    self: { member, cluster, startCounter: 9 },
    registry: new PeerRegistry(new ReceiptBook(book)),
    rng: createSeededRng(1),
    logger: silentLogger,
    security,
  });
  transport.setPeers(members);
  return transport;
}

/**
 * The newest receipts of a member's disk. One node may not have heard of another's yet, and a stranger
 * without that receipt would be refused as an old copy.
 */
function knownBy(identities: readonly Identity[], { key }: Member) {
  const all = identities.flatMap(({ receipts }) => Object.entries(receipts[key] ?? {}));
  const newest = Object.fromEntries(all.toSorted(([, left], [, right]) => left - right));
  return { cluster: identities[0]?.cluster ?? "", receipts: { [key]: newest } };
}

/** Messages that can't be true, whichever node leads. */
function liesTo(to: string, from: string, term: number): readonly Message[] {
  const heads = { from, to, term };
  const beat = { kind: "heartbeat", ...heads, commit: 0, readIndex: 0, readRound: 0 } as const;
  const entries = [{ index: 3, term, kind: "configuration", data: new Uint8Array(3) }] as const;
  const unreadable = { index: 3, term, kind: "command", data: Uint8Array.of(255, 1) } as const;
  const previous = { previousIndex: 2, previousTerm: 1, commit: 9, readRound: 0 };
  return [
    beat,
    { ...beat, term: Number.MAX_SAFE_INTEGER },
    { ...beat, term: term + 2 ** 21 },
    { kind: "append", ...heads, ...previous, entries },
    { kind: "append", ...heads, ...previous, term: term + 1, entries: [unreadable] },
    { kind: "append-reply", ...heads, rejected: false, matchIndex: 2 ** 50, readRound: 2 ** 50 },
  ];
}

function refusedBy(node: TestNode): number {
  return node.node.metrics.counts().raft?.messagesRefused ?? 0;
}

test("N71 N64: a stranger does not move a member that answers where it is, and what it asks is counted", async () => {
  await withNodes(3, async (nodes) => {
    await formCluster(nodes);
    const leader = await leaderOf(nodes);
    const follower = nodes.find((node) => node !== leader) as TestNode;
    const calls = new GrpcNodeCalls();
    try {
      const { cluster = "", ...known } = await identityOf(calls, follower);
      const member = { ...known.member, rpcAddress: "127.0.0.1:9" };
      const { lastIndex, stateLevel } = known;
      const request = {
        cluster,
        member,
        lastIndex: lastIndex + 9,
        isDiscovered: false,
        stateLevel,
        release: RELEASE,
      };
      const reply = await calls.join(leader.address, request, 5_000);
      assert.deepEqual(reply.kind, "wait", JSON.stringify(reply));
      const { configuration } = leader.service.status();
      const recorded = configuration.members.find(({ key }) => key === member.key);
      assert.equal(recorded?.rpcAddress, known.member.rpcAddress);
      const before = refusedBy(leader);
      const bad = { method: "remove-member", body: '{"label":null}', beginWithinMs: 900 } as const;
      await assert.rejects(calls.admin(leader.address, bad, 5_000), /label of remove-member/);
      assert.equal(refusedBy(leader), before + 1, "N64: it is counted");
    } finally {
      calls.close();
    }
  });
});

test("T25: a stranger is not heard by members that have a leader", async () => {
  await withNodes(3, async (nodes) => {
    await formCluster(nodes);
    const calls = new GrpcNodeCalls();
    const identities = await Promise.all(nodes.map((node) => identityOf(calls, node)));
    calls.close();
    const members = identities.map(({ member }) => member);
    const transport = transportOf(identities[0] as Identity, STRANGER, members);
    try {
      for (const { key } of members) {
        const refusal = (): string => transport.peerStatus(key)?.refusal ?? "none";
        await until(() => /does not belong to a member of this cluster/.test(refusal()), refusal);
      }
      // Raft acts on the mere header of a snapshot whose index is committed, and that needs no handshake.
      for (const [at, { cluster = "", member }] of identities.entries()) {
        const { service } = nodes[at] as TestNode;
        const meta = {
          index: 1,
          term: 1,
          configuration: service.status().configuration,
          configurationIndex: 1,
        };
        const header = { cluster, from: STRANGER.key, to: member.key, term: 1_000, meta };
        await new Promise((resolve) => {
          transport.sendSnapshot(header, { meta, next: () => undefined, close: () => {} }, resolve);
        });
        assert.ok(service.status().term < 1_000, "a stranger's snapshot has raised the term");
      }
    } finally {
      transport.close();
    }
  });
});

test("R29 R32 K36 N64: no wrong frame, write, snapshot or request ends a node, now or at its next start", async () => {
  await withNodes(4, async (all) => {
    await formCluster(all);
    await put(all[0], "a", "1");
    const [away] = (await followersOf(all)) as [TestNode];
    const nodes = all.filter((node) => node !== away) as [TestNode, TestNode, TestNode];
    const calls = new GrpcNodeCalls();
    const { member: absent } = await identityOf(calls, away);
    // With the member stopped, no node can tell yet that a stranger is using its name.
    await away.stop();
    const identities = await Promise.all(nodes.map((node) => identityOf(calls, node)));
    const known = knownBy(identities, absent);
    const { cluster } = known;
    const members = identities.map(({ member }) => member);
    const { key: from } = absent;
    const transport = transportOf(known, { ...absent, rpcAddress: "127.0.0.1:9" }, members);
    const leader = await leaderOf(nodes);
    const { term } = leader.service.status();
    try {
      for (const { key } of members) {
        await until(
          () => transport.peerStatus(key)?.state === "open",
          () => "the stranger is heard",
        );
        for (const message of liesTo(key, from, term)) transport.send(message);
        const { configuration, configurationIndex } = leader.service.status();
        const meta = { index: 100_000, term, configuration, configurationIndex };
        const writer = new SnapshotChunkWriter(1);
        const next = (): Uint8Array | undefined => (writer.finished ? undefined : writer.chunk([]));
        const header = { cluster, from, to: key, term: term + 1, meta };
        const outcome = await new Promise<SnapshotOutcome>((resolve) => {
          transport.sendSnapshot(header, { meta, next, close: () => {} }, resolve);
        });
        assert.notEqual(outcome, "delivered");
      }
      const data = Uint8Array.of(255, 255, 255, 255);
      const reply = await new Promise((resolve) => {
        calls.forward(leader.address, { data, timeoutMs: 2_000 }, resolve);
      });
      assert.deepEqual(reply, { kind: "refused", reason: "not-understood" });
      const request = { method: "change-membership", body: '{"voters":null}', beginWithinMs: 900 };
      const answer = calls.admin(leader.address, request, 2_000);
      await assert.rejects(answer, /voters of change-membership must be a list .*, not null/);
      await until(
        // Only the two impossible terms are always refused. The rest depends on who leads.
        () => nodes.every((node) => refusedBy(node) >= 2),
        () => `all lies are refused: ${nodes.map(refusedBy)}`,
      );
      for (const node of nodes) assert.ok(node.service.status().term < term + 100);
    } finally {
      transport.close();
      calls.close();
    }
    await Promise.all(nodes.map((node) => node.stop()));
    await Promise.all(nodes.map((node) => node.start()));
    await Promise.all(nodes.map(isReady));
    assert.equal(await get(nodes[1], "a"), "1");
    assert.ok((await leaderOf(nodes)).service.status().term < term + 100);
  });
});

test("T29: without the secret, even an absent member's key and receipts do not raise the term", async () => {
  await withNodes(2, async ([victim, absent]) => {
    const secret = createSecret();
    const [security] = await formSecuredCluster([victim, absent], { ring: [secret] });
    const calls = new GrpcNodeCalls(undefined, security);
    const { member } = await identityOf(calls, absent);
    await absent.stop();
    const known = await identityOf(calls, victim);
    // It trusts the victim, but signs its own certificate with another secret.
    const forger = await NodeSecurity.create({ ring: [createSecret(), secret] });
    await forger.certify(member.key);
    const transport = transportOf(known, member, [known.member], forger);
    const term = victim.service.status().term + 1_000;
    const heads = { from: member.key, to: known.member.key, term, commit: 0, readRound: 0 };
    const sendUntil = (isOver: () => boolean): Promise<void> =>
      until(
        () => {
          transport.send({
            kind: "append",
            ...heads,
            previousIndex: 0,
            previousTerm: 0,
            entries: [],
          });
          return isOver();
        },
        () => "the message has had its effect",
      );
    try {
      await sendUntil(() => (security?.refusedPeers.counts.get("chain") ?? 0) >= 3);
      assert.ok(victim.service.status().term < term);
      // Nothing but the certificate was wrong.
      await forger.update({ ring: [secret] });
      await sendUntil(() => victim.service.status().term >= term);
    } finally {
      transport.close();
    }
  });
});
