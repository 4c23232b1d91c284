import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterView } from "@caucus/client";
import { type Member, standingText, verdictOf } from "./health.ts";

const MEMBERS = [true, false, false].map((answers) => ({ role: "voter", answers }) as Member);
const viewWith = (leader: object | undefined) => ({ clusterId: "c", leader }) as ClusterView;

test("a member that reaches no majority does not claim that the cluster has stopped", () => {
  const cluster = viewWith(undefined);
  assert.deepEqual(verdictOf(cluster, MEMBERS, []), { tone: "bad", title: "No quorum in reach" });
  assert.equal(
    standingText(cluster, MEMBERS),
    "This node reaches 1 of 3 voters, and needs 2. The others may still work without it.",
  );
});

test("reports that are late do not make a cluster with a leader lose its quorum", () => {
  const cluster = viewWith({ id: 1 });
  assert.deepEqual(verdictOf(cluster, MEMBERS, []), { tone: "warn", title: "Degraded" });
  assert.match(
    standingText(cluster, MEMBERS),
    /^Only 1 of 3 voters responded to this node in time/,
  );
});
