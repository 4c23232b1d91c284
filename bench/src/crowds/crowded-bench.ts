/** `npm run bench crowded`: one node with many watches, or with many keys on a lease. */
import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import {
  count,
  fill,
  latestRevision,
  numbered,
  type Pair,
  put,
  times,
} from "../etcd-client/checked-calls.ts";
import { message } from "../etcd-client/etcd-calls.ts";
import { KvClient } from "../etcd-client/kv-client.ts";
import { grouped, portOf } from "../lists/lists-bench.ts";
import { compareSized, SIZED_RUN_OPTIONS, type SizedRun } from "../runs/sized-runs.ts";
import { peakMegabytes } from "../systems/process-usage.ts";
import type { System } from "../systems/system.ts";
import { WatchCrowd } from "./watch-crowd.ts";

const VALUE: string = "v".repeat(100);

export function benchCrowded(args: readonly string[]): Promise<unknown> {
  const { values } = parseArgs({ args: [...args], options: SIZED_RUN_OPTIONS });
  return compareSized(values, ["watches", "lease", "events"], async (run) => {
    await run.withNode(["watches"], (system) => manyWatches(run, system));
    await run.withNode(["lease"], (system) => largeLease(run, system));
    await run.withNode(["events"], (system) => manyEvents(run, system));
  });
}

async function manyWatches({ turn, sized }: SizedRun, system: System): Promise<void> {
  using client = new KvClient(portOf(system));
  using crowd = new WatchCrowd(portOf(system), 100);
  const watches = sized(50_000);
  const keyOf = (at: number): string => numbered("/watched/", at);
  const title = `open ${grouped(watches)} watches on 100 connections, ms`;
  if (!(await turn.attempt(system, title, () => crowd.watch(times(watches, keyOf))))) return;
  await turn.attempt(system, "one event for each of those watches, ms", async () => {
    const beganMs = performance.now();
    const revisionAt = await fill(client, watches, (at) => message(keyOf(at), VALUE));
    await crowd.received(watches);
    const ms = performance.now() - beganMs;
    await crowd.check((at) => [{ key: keyOf(at), value: VALUE, revision: revisionAt(at) }]);
    return ms;
  });
  turn.note("peak memory with those watches, MB", peakMegabytes(system.nodes[0]?.pid ?? 0));
}

async function largeLease({ turn, sized }: SizedRun, system: System): Promise<void> {
  using client = new KvClient(portOf(system));
  const [keys, lease] = [sized(60_000), 1];
  await client.call("LeaseGrant", message(3_600, lease));
  const attach = (): Promise<unknown> =>
    fill(client, keys, (at) => message(numbered("/leased/", at), VALUE, lease));
  if (!(await turn.attempt(system, `put ${grouped(keys)} keys on a lease, ms`, attach))) return;
  const before = await latestRevision(client);
  const revoke = (): Promise<unknown> => client.call("LeaseRevoke", message(lease));
  if (!(await turn.attempt(system, "revoke that lease, ms", revoke))) return;
  assert.equal(await count(client, "/leased/", before), keys);
  assert.equal(await count(client, "/leased/", before + 1), 0);
}

async function manyEvents({ turn, sized }: SizedRun, system: System): Promise<void> {
  using client = new KvClient(portOf(system));
  using crowd = new WatchCrowd(portOf(system), 100);
  const watches = sized(2_000);
  await crowd.watch(times(watches, () => "/watched"));
  const written: Pair[] = [];
  const isServed = await turn.attempt(
    system,
    `100 events for each of ${grouped(watches)} watches, ms`,
    async () => {
      for (let at = 0; at < 100; at++)
        written.push(await put(client, "/watched", numbered(VALUE, at)));
      await crowd.received(100 * watches);
    },
  );
  if (isServed) await crowd.check(() => written);
}
