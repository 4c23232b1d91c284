import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY_CONFIGURATION, type Member } from "@caucus/raft";
import type { Identity } from "@caucus/rpc";
import { identityWith } from "../../../test/test-context.ts";
import { decideRival, type RivalView } from "./rival-rules.ts";

function memberOf(digit: string, label: number, address = `h${label}:1`): Member {
  return { key: digit.repeat(32), label, rpcAddress: address, apiAddress: address };
}

const SELF = memberOf("a", 1);
const BEFORE = memberOf("1", 1);
const TWO = memberOf("2", 2);

function view(voters: readonly Member[] = [SELF], isFounder = true): RivalView {
  const keys = voters.map(({ key }) => key);
  const configuration = { ...EMPTY_CONFIGURATION, voters: keys, members: voters };
  return { self: SELF, configuration, isFounder, isLinked: true };
}

function answerOf(members: readonly Member[], yieldsTo?: string): Identity {
  return identityWith(TWO, { cluster: "c".repeat(32), members, yieldsTo });
}

test("N44: a founder whose address another cluster knows under another key yields, whoever joined it", () => {
  assert.equal(decideRival(view(), answerOf([BEFORE, TWO])).kind, "yields");
  const grown = view([SELF, memberOf("4", 4), memberOf("5", 5)]);
  assert.equal(decideRival(grown, answerOf([BEFORE, TWO])).kind, "yields");
  const relabelled = memberOf("1", 9, SELF.rpcAddress);
  assert.equal(decideRival(view(), answerOf([relabelled, TWO])).kind, "yields");
});

test("N44: by its label alone only when its holder is gone, and nobody votes beside the founder", () => {
  const elsewhere = memberOf("1", 1, "other:1");
  const decision = decideRival(view(), answerOf([elsewhere, TWO]));
  assert.deepEqual(decision, { kind: "ask-holder", holder: elsewhere });
  const grown = view([SELF, memberOf("4", 4), memberOf("5", 5)]);
  assert.equal(decideRival(grown, answerOf([elsewhere, TWO])).kind, "stranger");
  const byChance = { ...view(), isLinked: false };
  assert.equal(decideRival(byChance, answerOf([elsewhere, TWO])).kind, "stranger");
});

test("N44: nobody yields to strangers, to a cluster that yields itself, or without being the founder", () => {
  assert.equal(decideRival(view(), answerOf([TWO])).kind, "stranger");
  assert.equal(decideRival(view(), answerOf([])).kind, "stranger");
  assert.equal(decideRival(view(), answerOf([BEFORE, TWO], "e".repeat(32))).kind, "stranger");
  // This node has returned to the older cluster. The younger one still lists its former key.
  assert.equal(decideRival(view([SELF], false), answerOf([BEFORE, TWO])).kind, "stranger");
});
