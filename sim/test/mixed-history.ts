/** A history of members that run the last release and this build, and change between the two. */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { eventually } from "@caucus/base/testing";
import {
  ask,
  buildRelease,
  CAUCUS_BIN,
  LAST_RELEASE,
  type NodeProcess,
  type ProcessCluster,
  programOf,
  setDelays,
} from "@caucus/cli/testing";
import { checkEtcdHistory } from "./etcd-history.ts";
import { DELAY_MS_MAX, type Fault } from "./real-faults.ts";

/** This build runs on one member or on two, and either build leads. */
export const MIXTURES = 4;
/**
 * The members that restart as the other build, after the first has changed to this one. Never do all
 * run this build, so the state level stays that of the release.
 */
const CHANGES = [2, 1, 3, 2, 1, 3] as const;

/** Lets each of `faults` strike the next mixture, with delays throughout. */
export async function checkMixedHistory(t: TestContext, faults: readonly Fault[]): Promise<void> {
  const programs = { old: programOf(await buildRelease(t, LAST_RELEASE)), new: CAUCUS_BIN };
  await checkEtcdHistory(
    t,
    async ({ cluster, strike }) => {
      await setDelays(cluster, DELAY_MS_MAX);
      for (const [step, fault] of faults.entries()) {
        const node = cluster.node(
          step === 0 ? 1 : (CHANGES[(step - 1) % CHANGES.length] as number),
        );
        await node.kill(step % 3 === 0 ? "SIGTERM" : "SIGKILL");
        node.program = node.program === programs.old ? programs.new : programs.old;
        await node.start();
        await cluster.ready();
        const leading = step % MIXTURES < 2 ? programs.new : programs.old;
        await lead(
          cluster,
          cluster.nodes.find(({ program }) => program === leading),
        );
        await strike(fault);
      }
    },
    programs.old,
  );
}

async function lead(cluster: ProcessCluster, node: NodeProcess | undefined): Promise<void> {
  assert.ok(node !== undefined, "both builds must run");
  await eventually(`node ${node.label} leads`, async () => {
    await ask(node, "/api/transfer-leadership", { json: { node_id: node.label } });
    return (await cluster.leader()) === node;
  });
}
