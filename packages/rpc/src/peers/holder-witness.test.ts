import assert from "node:assert/strict";
import { test } from "node:test";
import type { Member } from "@caucus/raft";
import type { Identity } from "../calls/node-calls.ts";
import { mayBelong } from "./holder-witness.ts";

const [A, B, C, X] = ["a", "b", "c", "d"].map(
  (digit): Member => ({
    key: digit.repeat(32),
    label: 1,
    rpcAddress: `${digit}:1`,
    apiAddress: "",
  }),
) as [Member, Member, Member, Member];

function identityOf(member: Member, leader: Member | undefined, members: Member[]): Identity {
  const rest = {
    ended: [],
    origins: [],
    startCounter: 1,
    lastIndex: 9,
    stateLevel: 2,
    yieldsTo: undefined,
    wallMs: 0,
  };
  return { member, leader, members, cluster: "e".repeat(32), receipts: {}, ...rest };
}

/** Whether A accepts `caller` if only the nodes in `answering` respond. */
function hears(
  caller: Member,
  leader: Member | undefined,
  answering: readonly Identity[],
  isAlone = false,
): Promise<boolean> {
  const identify = async (address: string): Promise<Identity> =>
    answering.find(({ member }) => member.rpcAddress === address) ?? assert.fail("nobody");
  const own = identityOf(A, leader, [A, B, C]);
  return mayBelong({ identify }, own, caller.key, { isAlone, isMember: false });
}

test("T25: whoever is unknown must be known to the leader", async () => {
  assert.equal(await hears(X, B, [identityOf(B, B, [A, B, C])]), false);
  assert.equal(await hears(X, B, [identityOf(B, B, [A, B, C, X])]), true);
  assert.equal(await hears(X, A, []), false, "this node leads");
});

test("T25: without a leader the unknown one is heard only by a node that has heard nobody else", async () => {
  for (const answering of [[], [identityOf(B, undefined, [A, B, C])]]) {
    assert.equal(await hears(X, B, answering), false);
    assert.equal(await hears(X, B, answering, true), true);
  }
  assert.equal(await hears(X, undefined, []), false);
  assert.equal(await hears(X, undefined, [], true), true);
});

test("T25: a node that missed the election hears a new leader that any other member knows", async () => {
  const informed = identityOf(C, X, [B, C, X]);
  assert.equal(await hears(X, undefined, [identityOf(B, undefined, [A, B, C]), informed]), true);
  // B, the old leader, responds that X leads now.
  assert.equal(await hears(X, B, [identityOf(B, X, [B, C, X])]), true);
  const elsewhere = { ...informed, member: { ...X, rpcAddress: C.rpcAddress } };
  assert.equal(await hears(X, undefined, [elsewhere]), false, "who answers is no member");
});

test("T25: a removed member is heard while it answers where it was", async () => {
  assert.equal(await hears(C, B, []), false);
  assert.equal(await hears(C, B, [identityOf(C, undefined, [A, B, C])]), true);
});

test("T25: each member is asked once, and none but the leader if the answers of others don't matter", async () => {
  for (const [isAlone, expected] of [
    [false, [B.rpcAddress, C.rpcAddress]],
    [true, [B.rpcAddress]],
  ] as const) {
    const asked: string[] = [];
    const identify = async (address: string): Promise<Identity> => {
      asked.push(address);
      throw new Error("nobody");
    };
    const own = identityOf(A, B, [A, B, C]);
    assert.equal(await mayBelong({ identify }, own, X.key, { isAlone, isMember: false }), isAlone);
    assert.deepEqual(asked, expected);
  }
});

test("T25: a member that has moved is asked where it was last met", async () => {
  const identify = async (address: string): Promise<Identity> =>
    address === "moved:1" ? identityOf(C, X, [A, B, C, X]) : assert.fail("nobody");
  const hearsWith = (addressOf: (key: string) => string | undefined) =>
    mayBelong({ identify }, identityOf(A, undefined, [A, B, C]), X.key, {
      addressOf,
      isAlone: false,
      isMember: false,
    });
  assert.equal(await hearsWith(() => undefined), false);
  assert.equal(await hearsWith((key) => (key === C.key ? "moved:1" : undefined)), true);
});
