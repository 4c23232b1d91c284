/**
 * Many rounds of faults that hit real processes, one or two nodes at a time, under constant load.
 */
import { test } from "node:test";
import { scaled } from "@caucus/base/testing";
import { withCluster } from "@caucus/cli/testing";
import { COMPACTION, FAULTS, type Fault } from "./real-faults.ts";
import { RealLoad } from "./real-load.ts";

const ROUNDS = scaled(60, Object.keys(FAULTS).length);

test(`${ROUNDS} rounds of kills, stops and hanging processes lose nothing`, async (t) => {
  await withCluster({ ports: "shared", flags: COMPACTION }, async (cluster) => {
    const load = new RealLoad(cluster);
    load.start();
    const names = Object.keys(FAULTS);
    try {
      for (let round = 0; round < ROUNDS; round++) {
        const name = names[round % names.length] as string;
        t.diagnostic(`${name}, after ${load.acknowledgedCount} acknowledged writes`);
        await (FAULTS[name] as Fault)(cluster, load);
        await load.progress(20);
        await cluster.ready();
      }
    } finally {
      await load.stop();
    }
    await load.checkAcknowledged();
    t.diagnostic(await load.checkHistory());
    t.diagnostic(`${load.acknowledgedCount} unique writes acknowledged`);
  });
});
