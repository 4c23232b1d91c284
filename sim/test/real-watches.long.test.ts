/** Watches that follow a cluster of real processes through kills, hangs, cut links and snapshots. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { ask, FAULTY_MACHINES, type NodeProcess, withCluster, write } from "@caucus/cli/testing";
import { MovingWatch } from "./moving-watch.ts";
import { COMPACTION, CUT_LINKS, FAULTS } from "./real-faults.ts";

const WRITES = 50_000;
const WRITERS = 16;
const WATCHES = 6;
/** Each kind comes round twice. */
const FAULT_COUNT = 20;

test(`N75: ${WRITES} writes reach ${WATCHES} moving watches once and in order, through ${FAULT_COUNT} faults`, async (t) => {
  await withCluster({ ...FAULTY_MACHINES, flags: COMPACTION }, async (cluster) => {
    const from = (await write(cluster.node(1), "first", "")) + 1;
    const watches = Array.from({ length: WATCHES }, () => new MovingWatch(cluster, from));
    let acknowledged = 0;
    const writer = async (number: number): Promise<void> => {
      let failures = 0;
      for (let place = number; acknowledged < WRITES; place++) {
        const { running } = cluster;
        const node = running[(number + failures) % running.length];
        const json = { key: `key-${place % 1_000}`, value: `${place}` };
        const options = { json, limitMs: 4_000 };
        const answer = node && (await ask(node, "/api/write", options).catch(() => undefined));
        if (answer?.status === 200) acknowledged++;
        else failures++;
      }
    };
    const writers = Promise.all(Array.from({ length: WRITERS }, (_, number) => writer(number)));
    const progress = (count: number): Promise<void> => {
      const wanted = Math.min(WRITES, acknowledged + count);
      return eventually(`${count} more writes`, () => assert.ok(acknowledged >= wanted), 120_000);
    };
    const faults = Object.entries({ ...CUT_LINKS, ...FAULTS });
    for (let round = 0; round < FAULT_COUNT; round++) {
      await progress(WRITES / (FAULT_COUNT + 1));
      const [name, fault] = faults[round % faults.length] as (typeof faults)[number];
      t.diagnostic(`${name}, after ${acknowledged} writes`);
      await fault(cluster, { progress });
      await cluster.ready();
    }
    await writers;
    const latest = await write(cluster.nodes[0] as NodeProcess, "last", "");
    await eventually("all watches have seen the last write", () => {
      for (const watch of watches) assert.equal(watch.latest, latest);
    });
    for (const watch of watches) await watch.end();
    t.diagnostic(`${latest - from} revisions, ${watches.map(({ moves }) => moves)} moves`);
  });
});
