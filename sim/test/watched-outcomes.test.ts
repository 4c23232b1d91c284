import assert from "node:assert/strict";
import { test } from "node:test";
import {
  ClientHistory,
  type OperationInput,
  type OperationOutput,
} from "../src/raft/client-history.ts";
import { checkLinearizable } from "../src/raft/linearizability.ts";
import { withWatchedOutcomes } from "./watched-outcomes.ts";

type Step = readonly [OperationInput, OperationOutput?];

/** The operations follow each other, on the key `k`. Those without an output are never answered. */
function historyOf(steps: readonly Step[]) {
  const history = new ClientHistory();
  for (const [input, output] of steps) {
    const operation = history.invoke(0, "k", input);
    if (output !== undefined) history.complete(operation, output);
  }
  return history.operations();
}

const verdict = (steps: readonly Step[], events: readonly string[]) =>
  checkLinearizable(withWatchedOutcomes(historyOf(steps), events), 10_000).kind;

const put = (value: string, revision?: number): Step =>
  revision === undefined
    ? [{ kind: "put", value }]
    : [
        { kind: "put", value },
        { kind: "put", revision },
      ];
const get = (value: string | undefined, version: number, revision: number): Step => [
  { kind: "get" },
  { kind: "get", revision, record: { value, version, modRevision: version && revision } },
];
const lostSwap = (value: string, expectedVersion: number): Step => [
  { kind: "compare-and-set", value, expectedVersion },
];
const LOST_DELETION: Step = [{ kind: "delete" }];

test("a watch decides a history whose unanswered writes are too many for the search", () => {
  const outage = Array.from({ length: 24 }, (_, n) => [lostSwap(`c${n}`, n % 8), LOST_DELETION]);
  const values = Array.from({ length: 40 }, (_, n) => `v${n}`);
  const afterwards = values.map((value, n) => put(value, n + 2));
  const steps = [...outage.flat(), ...afterwards, get("v39", 40, 41)];
  const events = values.map((value) => `k=${value}`);
  assert.equal(verdict(steps, events), "linearizable");
  const stale = [...steps, get("v38", 39, 40)];
  assert.equal(checkLinearizable(historyOf(stale), 10_000).kind, "undecided");
  assert.equal(verdict(stale, events), "not-linearizable");
});

test("an unanswered write takes effect where the watch has shown it, and nowhere else", () => {
  const lost = [put("a"), lostSwap("b", 1), LOST_DELETION, LOST_DELETION];
  assert.equal(verdict([...lost, get("b", 2, 3)], ["k=a", "k=b"]), "linearizable");
  assert.equal(verdict([...lost, get(undefined, 0, 3)], ["k=a", "k"]), "linearizable");
  assert.equal(verdict([...lost, get("b", 2, 3)], ["k=a"]), "not-linearizable");
  assert.equal(verdict([...lost, get("a", 2, 3)], ["k=b", "k=a"]), "not-linearizable");
});

test("an unanswered write can't take effect before its request", () => {
  assert.equal(verdict([put("a", 3), put("b")], ["k=b", "k=a"]), "not-linearizable");
});

test("an event without a write, a write applied twice and a write without its event all fail", () => {
  assert.throws(() => verdict([put("a", 2)], ["k=a", "k"]), /no client has written k at/);
  assert.throws(() => verdict([put("a")], ["k=a", "k=a"]), /written k=a at revision 3/);
  assert.throws(() => verdict([put("a", 2), put("b")], ["k=b"]), /the event of revision 2/);
});
