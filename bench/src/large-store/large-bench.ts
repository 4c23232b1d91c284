/** `npm run bench large`: what an operator does with a node that holds gigabytes. */
import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import { count, latestRevision, put, remove } from "../etcd-client/checked-calls.ts";
import { KvClient } from "../etcd-client/kv-client.ts";
import { quiet } from "../product/rounds.ts";
import { grouped } from "../report/print-table.ts";
import type { Comparison } from "../runs/fresh-runs.ts";
import { compareSized, SIZED_RUN_OPTIONS, type SizedRun } from "../runs/sized-runs.ts";
import { diskMegabytes, peakMegabytes, writtenMegabytes } from "../systems/process-usage.ts";
import type { System } from "../systems/system.ts";
import { portOf } from "../systems/system.ts";
import { backUp, caughtUp, HALVES, LargeStore } from "./large-store.ts";

const OWN_ROWS = ["fill", "list", "restart", "save", "delete"] as const;
const COPY_ROWS = ["join", "restore"] as const;
type Run = SizedRun<(typeof OWN_ROWS | typeof COPY_ROWS)[number]>;

export function benchLarge(args: readonly string[]): Promise<Comparison> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      ...SIZED_RUN_OPTIONS,
      runs: { type: "string", default: "1" },
      random: { type: "boolean", default: false },
    },
  });
  return compareSized(values, [...OWN_ROWS, ...COPY_ROWS], async (run) => {
    await run.withNode(OWN_ROWS, (system) => operate(run, system, values.random));
    await run.withNode(COPY_ROWS, (system) => copy(run, system, values.random));
  });
}

async function operate(
  { turn, sized, wants }: Run,
  system: System,
  isRandom: boolean,
): Promise<void> {
  const [store, port, node] = [
    new LargeStore(sized(1_000_000), isRandom),
    portOf(system),
    system.nodes[0],
  ];
  assert.ok(node?.dataDirectory !== undefined);
  const writtenBefore = writtenMegabytes(node.pid);
  const title = `fill ${grouped(store.keys)} values, 100 in a transaction, ms`;
  if (!(await turn.attempt(system, title, () => store.fill(port)))) return;
  await quiet(system);
  turn.note("written to disk, MB", writtenMegabytes(node.pid) - writtenBefore);
  turn.note("disk used, MB", diskMegabytes(node.dataDirectory));
  turn.note("peak memory, MB", peakMegabytes(node.pid));
  if (
    wants("list") &&
    (await turn.attempt(system, "list all in pages, ms", () => store.list(port)))
  )
    turn.note("peak memory after the list, MB", peakMegabytes(node.pid));
  if (wants("restart"))
    turn.note("restart after kill -9, ms", (await system.restart?.("SIGKILL")) ?? Number.NaN);
  await store.check(port).catch((error) => turn.fail("checking the values", error));
  if (wants("save")) await turn.attempt(system, "snapshot save, ms", () => backUp(port));
  if (!wants("delete")) return;
  using client = new KvClient(port);
  const before = await latestRevision(client);
  await quiet(system);
  const isDeleted = await turn.attempt(system, "delete half by a prefix, ms", async () =>
    assert.equal(await remove(client, HALVES[0], store.keys / 2), before + 1),
  );
  if (!isDeleted) return;
  await quiet(system);
  turn.note("peak memory after the deletion, MB", peakMegabytes(node.pid));
  assert.equal(await count(client, HALVES[0]), 0);
  assert.equal(await count(client, HALVES[1]), store.keys / 2);
}

async function copy({ turn, sized, wants }: Run, system: System, isRandom: boolean): Promise<void> {
  const [store, port] = [new LargeStore(sized(300_000), isRandom), portOf(system)];
  const values = `${grouped(store.keys)} values`;
  await store.fill(port);
  if (wants("join")) {
    using client = new KvClient(port);
    const last = await put(client, "/last", "last");
    await quiet(system);
    await turn.attempt(system, `a new member catches up with ${values}, ms`, async () => {
      const beganMs = performance.now();
      const learner = (await system.addLearner?.()) ?? assert.fail("no member can be added");
      await caughtUp(learner, last);
      const ms = performance.now() - beganMs;
      await store.check(learner);
      return ms;
    });
  }
  if (!wants("restore")) return;
  await backUp(port, async (file) =>
    turn.note(`restore ${values}, ms`, (await system.restore?.(file)) ?? Number.NaN),
  );
  await store.check(port);
}
