/** `npm run bench watchers`: what a crowd of watches costs one node, and its other clients. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { fill, numbered, put, remove, times } from "../etcd-client/checked-calls.ts";
import { message } from "../etcd-client/etcd-calls.ts";
import { KvClient } from "../etcd-client/kv-client.ts";
import { Bystander, p99Of } from "../lists/bystander.ts";
import { readCount } from "../product/product-options.ts";
import { quiet } from "../product/rounds.ts";
import { medianOf } from "../report/median.ts";
import {
  type Comparison,
  compareFresh,
  processorMsOf,
  RUN_OPTIONS,
  readRows,
  type Turn,
} from "../runs/fresh-runs.ts";
import { peakMegabytes } from "../systems/process-usage.ts";
import { portOf, type System } from "../systems/system.ts";
import { WatchCrowd } from "./watch-crowd.ts";

const [WATCHES, CONNECTIONS] = [1_000, 10];
const PUT_INTERVAL_MS = 10;
const [DELETED_KEYS, WAITING_WATCHES] = [120_000, 50_000];
const WARM_UP_MS = 1_500;

const ROWS = {
  quiet: (turn, puts) => beside(turn, "quiet", async () => () => sleep(puts * PUT_INTERVAL_MS)),
  busy: (turn, puts) => besideCrowd(turn, "busy", puts, 100),
  stalled: (turn, puts) => besideCrowd(turn, "stalled", puts, 2_000),
  async deletion(turn) {
    const [aloneMs, watchedMs] = [await deletion(turn, 0), await deletion(turn, WAITING_WATCHES)];
    turn.note("`deletion` alone, CPU ms", aloneMs);
    turn.note("`deletion` with watches, CPU ms", watchedMs);
    turn.note("`deletion` with watches ÷ alone", watchedMs / aloneMs);
  },
} as const satisfies Record<string, (turn: Turn, puts: number) => Promise<void>>;

export function benchWatchers(args: readonly string[]): Promise<Comparison> {
  const options = {
    rows: { type: "string" },
    seconds: { type: "string", default: "4" },
    "memory-mb": { type: "string" },
    ...RUN_OPTIONS,
  } as const;
  const { values } = parseArgs({ args: [...args], options });
  const rows = readRows(Object.keys(ROWS) as (keyof typeof ROWS)[], values.rows);
  const puts = (1_000 * readCount("--seconds", values.seconds, 600)) / PUT_INTERVAL_MS;
  return compareFresh("one node with many watches", values, async (turn) => {
    for (const row of rows) await ROWS[row](turn, puts);
  });
}

/** `prepare` resolves with the load. */
function beside(
  turn: Turn,
  row: string,
  prepare: (system: System) => Promise<() => Promise<unknown>>,
): Promise<void> {
  return turn.withSystem(1, async (system) => {
    using bystander = await Bystander.start(system);
    await bystander.beside(() => sleep(WARM_UP_MS));
    const load = await prepare(system);
    const beforeMs = processorMsOf(system);
    const { answersMs, eventsMs } = await bystander.beside(load);
    assert.ok(!answersMs.includes(-1), "a put of the bystander has failed");
    turn.note(`\`${row}\`: a bystander's put, p99 ms`, p99Of(answersMs));
    turn.note(`\`${row}\`: until its event, median ms`, medianOf(eventsMs));
    turn.note(`\`${row}\`: until its event, p99 ms`, p99Of(eventsMs));
    turn.note(`\`${row}\`: CPU ms of the node`, processorMsOf(system) - beforeMs);
    turn.note(`\`${row}\`: peak memory, MB`, peakMegabytes(system.nodes[0]?.pid ?? 0));
  });
}

/** The puts come at a fixed rate, so that a faster node gets no more load. */
async function besideCrowd(
  turn: Turn,
  row: "busy" | "stalled",
  count: number,
  bytes: number,
): Promise<void> {
  let crowd: WatchCrowd | undefined;
  await beside(turn, row, async (system) => {
    const watchers = new WatchCrowd(portOf(system), CONNECTIONS, false);
    crowd = watchers;
    await watchers.watch(times(WATCHES, () => "crowded"));
    if (row === "stalled") watchers.pause();
    return async () => {
      using client = new KvClient(portOf(system));
      const [beganMs, puts] = [performance.now(), [] as Promise<unknown>[]];
      while (puts.length < count) {
        await sleep(Math.max(0, beganMs + puts.length * PUT_INTERVAL_MS - performance.now()));
        puts.push(put(client, "crowded", "v".repeat(bytes)));
      }
      await Promise.all(puts);
      if (row === "busy") await watchers.received(WATCHES * count);
    };
  }).finally(() => crowd?.[Symbol.dispose]());
}

/** Resolves with the node's processor time, until it is quiet again. The watches are on the last keys of the range. */
async function deletion(turn: Turn, watches: number): Promise<number> {
  let usedMs = 0;
  await turn.withSystem(1, async (system) => {
    using client = new KvClient(portOf(system));
    using crowd = new WatchCrowd(portOf(system), CONNECTIONS);
    await fill(client, DELETED_KEYS, (at) => message(numbered("doomed/", at), "v".repeat(100)));
    await crowd.watch(times(watches, (at) => numbered("doomed/absent/", at)));
    await quiet(system);
    const beforeMs = processorMsOf(system);
    await remove(client, "doomed/", DELETED_KEYS);
    await quiet(system);
    usedMs = processorMsOf(system) - beforeMs;
    // No watch has been lost on the way.
    if (watches > 0) await put(client, numbered("doomed/absent/", watches - 1), "v");
    await crowd.received(Math.sign(watches));
  });
  return usedMs;
}
