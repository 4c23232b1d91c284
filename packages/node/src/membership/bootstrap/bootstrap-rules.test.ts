import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Member } from "@caucus/raft";
import { identityWith } from "../../../test/test-context.ts";
import {
  type AskedPeer,
  type BootstrapOptions,
  type BootstrapStep,
  type BootstrapView,
  decideBootstrap,
  type GossipedPeer,
} from "./bootstrap-rules.ts";

const CLUSTER = "c".repeat(32);
const OTHER = "d".repeat(32);

function node(label: number, digit = String(label)): Member {
  const address = `127.0.0.1:${9_000 - label}`;
  return { key: digit.repeat(32), label, rpcAddress: address, apiAddress: address };
}

function listed(member: Member, cluster?: string): AskedPeer {
  return { address: member.rpcAddress, identity: identityWith(member, { cluster }) };
}

function gossiped(member: Member, cluster?: string): GossipedPeer {
  return { ...listed(member, cluster), key: member.key, cluster };
}

const OPTIONS: BootstrapOptions = {
  join: [],
  bootstrap: false,
  bootstrapExpect: undefined,
  gossipLookMs: 3_000,
};

function decide(
  view: Partial<Omit<BootstrapView, "options">>,
  options: Partial<BootstrapOptions> = {},
): BootstrapStep {
  return decideBootstrap({
    self: node(1),
    listed: [],
    gossiped: [],
    absent: [],
    returnsTo: undefined,
    shownClusters: [],
    lookedMs: 10_000,
    ...view,
    options: { ...OPTIONS, ...options },
  });
}

function assertWaits(step: BootstrapStep, why: RegExp): void {
  assert.ok(step.kind === "wait", step.kind);
  assert.match(step.reason, why);
}

function assertAsks(step: BootstrapStep, labels: readonly number[], automatic: boolean): void {
  assert.ok(step.kind === "ask", step.kind === "wait" ? step.reason : step.kind);
  assert.deepEqual(
    step.members.map(({ label }) => label),
    labels,
  );
  assert.equal(step.automatic, automatic);
}

describe("bootstrap_expect", () => {
  const options = { bootstrapExpect: 3 };
  const all = [gossiped(node(3)), gossiped(node(2))];

  it("N29: the lowest label asks the others, exactly as many as are expected", () => {
    assertAsks(decide({ gossiped: all }, options), [1, 2, 3], true);
    assertAsks(decide({ gossiped: [...all, gossiped(node(4))] }, options), [1, 2, 3], true);
    assertAsks(
      decide({ listed: [listed(node(3))], gossiped: [gossiped(node(2))] }, options),
      [1, 2, 3],
      true,
    );
    const third = decide(
      { self: node(3), gossiped: [gossiped(node(1)), gossiped(node(2))] },
      options,
    );
    assertWaits(third, /node 1, which has the lowest label, must create/);
  });

  it("N29: waits for those that are missing, do not answer, or share a label", () => {
    assertWaits(
      decide({ gossiped: all.slice(1) }, options),
      /^2 of the 3 expected nodes have been found: 1, 2$/,
    );
    const silent = { ...gossiped(node(3)), identity: undefined };
    assertWaits(decide({ gossiped: [gossiped(node(2)), silent] }, options), /^2 of the 3/);
    const impostor = { ...gossiped(node(3)), key: "9".repeat(32) };
    assertWaits(decide({ gossiped: [gossiped(node(2)), impostor] }, options), /^2 of the 3/);
    const twins = [gossiped(node(2)), gossiped(node(2, "9"))];
    assertWaits(decide({ gossiped: twins }, options), /label 2 is used by two nodes/);
  });

  it("N30: looks for a cluster first, and creates none where gossip has shown one", () => {
    assertWaits(decide({ gossiped: all, lookedMs: 2_999 }, options), /for 3000 ms before/);
    assertWaits(
      decide({ gossiped: all, shownClusters: [CLUSTER] }, options),
      /creates no other cluster/,
    );
  });
});

describe("bootstrap alone", () => {
  const options = { bootstrap: true };

  it("N30: only after a look in which gossip has shown no cluster, dead or alive", () => {
    assertWaits(decide({ lookedMs: 2_999 }, options), /for 3000 ms before/);
    assertAsks(decide({ lookedMs: 3_000 }, options), [1], true);
    assertAsks(decide({ gossiped: [gossiped(node(2))] }, options), [1], true);
    assertWaits(decide({ shownClusters: [CLUSTER] }, options), /has shown cluster c+, .* no other/);
    const joins = decide(
      { gossiped: [gossiped(node(2), CLUSTER)], shownClusters: [CLUSTER] },
      options,
    );
    assert.equal(joins.kind, "join");
  });
});

describe("peers that this node knows of", () => {
  const options = { bootstrap: true };
  const silent = (label: number): AskedPeer => ({
    address: node(label).rpcAddress,
    identity: undefined,
  });

  it("N43: a majority must have answered that they belong to no cluster", () => {
    const why = /most of the 2 other nodes .* no answer from 127.0.0.1:8998, 127.0.0.1:8997$/;
    assertWaits(decide({ absent: [silent(2), silent(3)] }, options), why);
    const half = { gossiped: [gossiped(node(2))], absent: [silent(3)] };
    assertWaits(
      decide(half, options),
      /^before this node creates a cluster, .* from 127\.0\.0\.1:8997$/,
    );
    const most = { gossiped: [gossiped(node(2)), gossiped(node(4))], absent: [silent(3)] };
    assertAsks(decide(most, options), [1], true);
    const paused = { ...gossiped(node(2)), identity: undefined };
    assertWaits(decide({ gossiped: [paused] }, options), /no answer from 127.0.0.1:8998$/);
    const expected = { gossiped: [gossiped(node(4))], absent: [silent(2), silent(3)] };
    assertWaits(decide(expected, { bootstrapExpect: 2 }), /most of the 3/);
  });

  it("N43: one that is found at two addresses is one peer", () => {
    const twice = { address: "seed:1", identity: identityWith(node(2)) };
    const view = { gossiped: [gossiped(node(2))], absent: [twice, silent(3)] };
    assertWaits(decide(view, options), /most of the 2 /);
  });

  it("N43: one that answers for a cluster is asked to take this node in", () => {
    const member = listed(node(2), CLUSTER);
    assert.deepEqual(decide({ absent: [member, silent(3)] }, options), {
      kind: "join",
      cluster: CLUSTER,
      addresses: [member.address],
      isDiscovered: true,
    });
  });

  it("N45: a node that was emptied to come back to a cluster joins that one, or waits", () => {
    const view = { returnsTo: CLUSTER, gossiped: [gossiped(node(4), OTHER), gossiped(node(3))] };
    const why = /no member of cluster c+ answers, .* has prepared this node to return/;
    assertWaits(decide(view, options), why);
    assertWaits(decide({ ...view, listed: [listed(node(3))] }, { join: ["a:1"] }), why);
    const member = gossiped(node(2), CLUSTER);
    assert.deepEqual(decide({ ...view, gossiped: [...view.gossiped, member] }, options), {
      kind: "join",
      cluster: CLUSTER,
      addresses: [member.address],
      isDiscovered: false,
    });
  });
});

describe("a cluster in sight", () => {
  it("N31: is joined by gossip when a member says so itself, under the key that it gossips", () => {
    const member = gossiped(node(2), CLUSTER);
    const waiting = gossiped(node(3));
    const step = decide({ gossiped: [waiting, member] });
    assert.deepEqual(step, {
      kind: "join",
      cluster: CLUSTER,
      addresses: [member.address],
      isDiscovered: true,
    });
    const silent = { ...member, identity: undefined };
    assertWaits(decide({ gossiped: [silent] }), /no member has confirmed it/);
    const impostor = { ...member, key: "9".repeat(32) };
    assertWaits(decide({ gossiped: [impostor] }), /no member has confirmed it/);
    const liar = { ...member, identity: identityWith(node(2)) };
    assertWaits(decide({ gossiped: [liar] }), /no member has confirmed it/);
  });

  it("N18: is joined as one that was listed when it was; two are not joined", () => {
    const member = listed(node(2), CLUSTER);
    const step = decide({ listed: [member] }, { join: [member.address] });
    assert.deepEqual(step, {
      kind: "join",
      cluster: CLUSTER,
      addresses: [member.address],
      isDiscovered: false,
    });
    const other = gossiped(node(3), OTHER);
    const both = decide({ listed: [member], gossiped: [other] }, { join: [member.address] });
    assertWaits(both, /this node sees two clusters \(c+, d+\), and joins neither/);
    const split = [gossiped(node(2), CLUSTER), { ...other, identity: undefined }];
    assertWaits(decide({ gossiped: split }), /this node sees two clusters/);
    const early = { gossiped: split.slice(0, 1), shownClusters: [CLUSTER, OTHER], lookedMs: 100 };
    assertWaits(decide(early), /this node sees two clusters/);
    assert.equal(decide({ ...early, lookedMs: 3_000 }).kind, "join", "the other one is dead");
  });
});

describe("a list of addresses", () => {
  const join = [node(2).rpcAddress, node(3).rpcAddress];

  it("N17: the lowest address asks, once every listed node is there, and not automatically", () => {
    const self = node(9);
    const others = [listed(node(2)), listed(node(3))];
    assertAsks(decide({ self, listed: others }, { join }), [9, 2, 3], false);
    assertWaits(
      decide({ listed: others }, { join }),
      /the lowest address, 127\.0\.0\.1:8997, must create/,
    );
    const silent = { address: "127.0.0.1:1", identity: undefined };
    assertWaits(
      decide({ self, listed: [...others, silent] }, { join }),
      /no answer from 127.0.0.1:1$/,
    );
  });

  it("without any rule a node waits", () => {
    assertWaits(decide({ gossiped: [gossiped(node(2))] }), /belongs to no cluster: initialize it/);
  });
});
