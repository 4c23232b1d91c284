import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Member, ReceiptTable } from "@caucus/raft";
import type { Identity } from "@caucus/rpc";
import { identityWith, testContext } from "../../test/test-context.ts";
import { introduce } from "./introduction.ts";

const CLUSTER = "c".repeat(32);
const KNOWN: ReceiptTable = { ["a".repeat(32)]: { ["b".repeat(32)]: 7 } };

function memberWith(label: number): Member {
  const address = `h${label}:1`;
  return { key: String(label).repeat(32), label, rpcAddress: address, apiAddress: address };
}

const MEMBERS = [2, 3].map(memberWith);

function answerOf(member: Member): Identity {
  return identityWith(member, { cluster: CLUSTER, members: MEMBERS, receipts: KNOWN });
}

/** Returns how long the introduction took, in virtual ms, and how often it learned something. */
async function introduced(
  identify: (address: string, nowMs: number) => Identity | undefined,
): Promise<{ readonly afterMs: number; readonly learned: number }> {
  let [nowMs, learned] = [0, 0];
  await introduce({
    ...testContext({
      clock: { monotonicMs: () => nowMs, wallMs: () => 0 },
      sleep: async (ms) => {
        nowMs += ms;
      },
    }),
    cluster: CLUSTER,
    members: MEMBERS,
    limitMs: 600,
    async identify(address) {
      const answer = identify(address, nowMs);
      if (answer === undefined) throw new Error("connection refused");
      return answer;
    },
    receipts: {
      async learn(table) {
        assert.equal(table, KNOWN);
        learned++;
      },
    },
  });
  return { afterMs: nowMs, learned };
}

const memberAt = (address: string): Member =>
  MEMBERS.find(({ rpcAddress }) => rpcAddress === address) as Member;

describe("a member that was started again", () => {
  it("N42: learns from all others what they know, and loses no time", async () => {
    const ended = await introduced((address) => answerOf(memberAt(address)));
    assert.deepEqual(ended, { afterMs: 0, learned: 2 });
  });

  it("N42: waits an election timeout for one that is down, and hears it when it comes", async () => {
    const late = await introduced((address, nowMs) =>
      address === "h3:1" && nowMs < 300 ? undefined : answerOf(memberAt(address)),
    );
    assert.deepEqual(late, { afterMs: 300, learned: 2 });
    const never = await introduced((address) =>
      address === "h3:1" ? undefined : answerOf(memberAt(address)),
    );
    assert.deepEqual(never, { afterMs: 600, learned: 1 });
  });

  it("N42: believes nobody else at the address of a member", async () => {
    const ended = await introduced(() => answerOf(memberWith(9)));
    assert.deepEqual([ended.learned, ended.afterMs >= 600], [0, true]);
  });
});
