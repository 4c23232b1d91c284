/**
 * Sends a hundred thousand random calls and messages to three real nodes on RocksDB. Fails if a
 * node ends, if anything was written, if a member was changed, or if the nodes do not start again.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { assert, createSeededRng, nextInteger } from "@caucus/base";
import {
  type ClusterBody,
  clusterView,
  type NodeProcess,
  ProcessCluster,
} from "@caucus/cli/testing";
import { encodeCommand } from "@caucus/kv";
import { GrpcNodeCalls } from "@caucus/rpc";
import { JunkCaller } from "@caucus/rpc/testing";

const MESSAGES = 100_000;
const CALLERS = 4;

const WRITE: Uint8Array = encodeCommand({
  kind: "put",
  key: new TextEncoder().encode("a"),
  value: new TextEncoder().encode("junk"),
});

export async function benchJunk(messages: number = MESSAGES): Promise<void> {
  const cluster = await ProcessCluster.start({ ports: "shared", flags: ["--log-level", "warn"] });
  try {
    const before = await clusterView(await cluster.leader());
    const callers = (await Promise.all(cluster.nodes.map(callersOf))).flat();
    const sent = (): number => callers.reduce((sum, caller) => sum + caller.sent, 0);
    await Promise.all(
      callers.map(async (caller) => {
        while (sent() < messages) await caller.call();
      }),
    );
    // After this pause, everything that the calls have started is over.
    await sleep(2_000);
    assert(cluster.running.length === cluster.nodes.length, "a node has ended");
    const after = await clusterView(await cluster.leader());
    assert(after.revision === before.revision, "something was written");
    assert(rolesIn(after) === rolesIn(before), "a member was changed");
    await Promise.all(cluster.nodes.map((node) => node.kill("SIGTERM")));
    await Promise.all(cluster.nodes.map((node) => node.start()));
    await cluster.ready();
    console.log(`${sent()} calls and messages: all nodes live and start again;`);
    console.log(`terms ${before.term} to ${after.term}`);
  } finally {
    await cluster.stop();
  }
}

function rolesIn({ members }: ClusterBody): string {
  return JSON.stringify(members.map(({ id, key, role }) => [id, key, role]).sort());
}

async function callersOf(node: NodeProcess, place: number): Promise<JunkCaller[]> {
  const address = node.apiAddress;
  const calls = new GrpcNodeCalls();
  const identity = await calls.identify(address, 5_000);
  calls.close();
  const { term } = await clusterView(node);
  const near = (): readonly number[] => [identity.lastIndex, term];
  return Array.from({ length: CALLERS }, (_, count) => {
    const rng = createSeededRng(place * CALLERS + count);
    const key = Array.from({ length: 32 }, () => nextInteger(rng, 10)).join("");
    return new JunkCaller({ address, identity, near, command: WRITE, key, rng });
  });
}
