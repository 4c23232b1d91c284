import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { setLags } from "@caucus/cli/internal";
import { type NodeProcess, type ProcessCluster, write } from "@caucus/cli/testing";
import { ELECTION_TIMEOUT_MS, hangAmidWrite, withScene } from "./lagging-members.ts";

/** Hangs the disks of `nodes` until each has logged `pattern`, and returns the matches. */
async function hangUntil(
  members: ProcessCluster,
  nodes: readonly NodeProcess[],
  pattern: RegExp,
): Promise<readonly RegExpExecArray[]> {
  const printed = nodes.map(({ output }) => output.length);
  await hangAmidWrite(await members.leader(), nodes);
  return await Promise.all(
    nodes.map((node, at) =>
      eventually(`${pattern}`, () => pattern.exec(node.output.slice(printed[at])) ?? false),
    ),
  );
}

async function recover(members: ProcessCluster, nodes: readonly NodeProcess[]): Promise<void> {
  for (const node of nodes) await setLags(node, {});
  for (const node of members.nodes) await eventually("a write", () => write(node, "key", ""));
  await members.ready();
}

/** Hangs the leader's disk until another member leads. Returns how long it has waited, on Raft's clock. */
async function handOver(members: ProcessCluster): Promise<number> {
  const leader = await members.leader();
  const line = /"waitedMs":(\d+).*handing over leadership while the disk hangs/;
  const [match] = await hangUntil(members, [leader], line);
  await members.leader(members.nodes.filter((node) => node !== leader));
  await recover(members, [leader]);
  return Number(match?.[1]);
}

test("R56: a leader whose disk hangs hands over in time, and later once a hand-over has not helped", (t) =>
  withScene(t, { hasSecret: false }, async ({ cluster: { members } }) => {
    const waitsMs = [await handOver(members)];
    // The leader's disk recovers first, or it would hand over for this stall too.
    const leader = await members.leader();
    const all = [leader, ...members.nodes.filter((node) => node !== leader)];
    await hangUntil(members, all, /the disk hangs: a write is still pending/);
    await recover(members, all);
    // Stalls alone delay nothing. It takes a hand-over among members whose disks have all hung.
    waitsMs.push(await handOver(members), await handOver(members));
    t.diagnostic(`the leaders waited ${waitsMs.join(", ")} ms`);
    const doublings = waitsMs.map((ms) => Math.floor(Math.log2(ms / ELECTION_TIMEOUT_MS)));
    assert.deepEqual(doublings, [0, 0, 1]);
  }));
