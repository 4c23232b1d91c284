/** Members that know different state levels, as different builds do. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { KNOWN_STATE_LEVEL, VALUE_BYTES_MAX } from "@caucus/kv";
import type { NodeEnd } from "../src/assembly/running-node.ts";
import {
  CONCURRENTLY,
  failureOf,
  followersOf,
  formCluster,
  get,
  isReady,
  put,
  type TestNode,
  until,
  withNodes,
} from "./test-cluster.ts";

const OLD = { stateLevel: 1 };
const NEW = { stateLevel: 2 };
const COMPACTING = { compactionEntries: 20, compactionKeepEntries: 5 };

function hasLevel(nodes: readonly TestNode[], level: number): Promise<void> {
  const levels = (): string => nodes.map((node) => node.service.status().stateLevel).join();
  return until(
    () => levels() === nodes.map(() => level).join(),
    () => `state level ${level} everywhere, it is ${levels()}`,
  );
}

async function restart(node: TestNode, build: { readonly stateLevel: number }): Promise<void> {
  await node.stop();
  await node.start(build);
  await isReady(node);
}

/** Why the node ended on its own. */
async function endOf(node: TestNode): Promise<string> {
  const end: NodeEnd = await node.node.ended;
  return end.kind === "stopped" ? end.kind : end.error.message;
}

describe("the state level of a cluster", CONCURRENTLY, () => {
  it("N54 N55: is what the oldest build knows, and rises once the last one is upgraded", async () => {
    await withNodes(3, async (nodes) => {
      const [first, second, third] = nodes;
      const join = nodes.map((node) => node.address);
      await Promise.all([
        first.start({ join, ...NEW }),
        second.start({ join, ...OLD }),
        third.start({ join, ...NEW }),
      ]);
      await Promise.all(nodes.map(isReady));
      await hasLevel(nodes, 1);
      await restart(third, OLD);
      await restart(second, NEW);
      await put(second, "a", "1");
      await hasLevel(nodes, 1);
      await restart(third, NEW);
      await hasLevel(nodes, 2);
      assert.equal(await get(first, "a"), "1");
    });
  });

  it("N53: a node that went back to an old build while it was away stops, and loses nothing", async () => {
    await withNodes(3, async (nodes) => {
      await formCluster(nodes, OLD);
      const [away, other] = await followersOf(nodes);
      assert.ok(away !== undefined && other !== undefined);
      const rest = nodes.filter((node) => node !== away);
      await restart(away, NEW);
      await until(
        () =>
          rest.every((node) => node.service.status().peers.some((p) => p.knownStateLevel === 2)),
        () => "the others have heard of its build",
      );
      await away.stop();
      for (const node of rest) await restart(node, NEW);
      await hasLevel(rest, 2);
      await put(other, "b", "2");
      const stopped = away.start(OLD).then(
        () => endOf(away),
        (error: Error) => error.message,
      );
      assert.match(await stopped, /build .*knows .*levels up to 1/);
      await restart(away, NEW);
      assert.equal(await get(away, "b"), "2");
    });
  });

  it("N53 N56: a build that does not know the level becomes no member", async () => {
    await withNodes(2, async ([first, second]) => {
      await first.start({ bootstrap: true, raftDriver: COMPACTING });
      await isReady(first);
      await hasLevel([first], KNOWN_STATE_LEVEL);
      await second.start({ ...OLD, join: [first.address] });
      const end = await second.node.ended;
      assert.ok(end.kind === "refused");
      assert.match(
        end.error.message,
        new RegExp(`knows only state levels up to 1, .* has state level ${KNOWN_STATE_LEVEL}`),
      );
      await second.stop();
      second.wipe();
      await second.start(OLD);
      const request = { label: 2, address: second.address };
      const { error } = await failureOf(first.service.addLearner(request));
      assert.match(error.message, /^node 2 was not added: its build knows/);
      assert.equal(first.service.status().peers.length, 1);
    });
  });
});

it("K115: a larger value is refused by its level, until the last member is upgraded", async () => {
  await withNodes(1, async ([node]) => {
    await node.start({ bootstrap: true, stateLevel: 8 });
    await hasLevel([node], 8);
    const value = "v".repeat(VALUE_BYTES_MAX);
    const { error } = await failureOf(put(node, "a", value));
    assert.match(error.message, /a value of more than 1048576 bytes needs state level 9/);
    await restart(node, { stateLevel: 9 });
    await hasLevel([node], 9);
    await put(node, "a", value);
    assert.equal(await get(node, "a"), value);
  });
});

it("N260: one held founder keeps the level down; once it has risen, a held node still starts", async () => {
  await withNodes(2, async (nodes) => {
    const [first, second] = nodes;
    const heldLevel = KNOWN_STATE_LEVEL - 1;
    const join = nodes.map((node) => node.address);
    // Either node may be the one that writes the first entries.
    for (const held of nodes) {
      for (const node of held === first ? [] : nodes) await node.stop().then(() => node.wipe());
      await Promise.all(
        nodes.map((node) => node.start({ join, heldLevel: node === held ? heldLevel : undefined })),
      );
      await until(
        () =>
          held.service.status().peers.some((peer) => peer.knownStateLevel === KNOWN_STATE_LEVEL),
        () => "the other node has reported its level",
      );
      await put(held, "a", "1");
      await hasLevel(nodes, heldLevel);
    }
    await second.stop();
    await second.start({ heldLevel: undefined });
    await hasLevel(nodes, KNOWN_STATE_LEVEL);
    await second.stop();
    await second.start({ heldLevel });
    await isReady(second);
    assert.equal(await get(second, "a"), "1");
    assert.match(second.service.readiness().reasons.join(), /came too late/);
  });
});
