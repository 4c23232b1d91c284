/** `npm run bench bystander`: what another client of three members notices while a prefix is deleted. */
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { eventually } from "@caucus/base/testing";
import { count, fill, list, numbered, put, remove } from "../etcd-client/checked-calls.ts";
import { message } from "../etcd-client/etcd-calls.ts";
import { KvClient } from "../etcd-client/kv-client.ts";
import { readCount } from "../product/product-options.ts";
import { quiet } from "../product/rounds.ts";
import { grouped } from "../report/print-table.ts";
import { type Comparison, compareFresh, RUN_OPTIONS, type Turn } from "../runs/fresh-runs.ts";
import { peakMegabytes } from "../systems/process-usage.ts";
import type { System } from "../systems/system.ts";

const PREFIX = "/doomed/";
const VALUE: string = "v".repeat(100);
const PAUSE_MS = 10;
const END_TIMEOUT_MS = 900_000;

export function benchBystander(args: readonly string[]): Promise<Comparison> {
  const options = {
    keys: { type: "string", default: "100000" },
    storage: { type: "string" },
    ...RUN_OPTIONS,
  } as const;
  const { values } = parseArgs({ args: [...args], options });
  const keys = readCount("--keys", values.keys, 10_000_000);
  return compareFresh(`three members delete ${grouped(keys)} keys`, values, (turn) =>
    turn.withSystem(3, (system) => measure(turn, system, keys)),
  );
}

async function measure(turn: Turn, system: System, keys: number): Promise<void> {
  const ports = system.nodes.map(({ etcdPort }) => etcdPort ?? 0);
  const peak = (): number => Math.max(...system.nodes.map(({ pid }) => peakMegabytes(pid)));
  using client = new KvClient(ports[0] ?? 0);
  await fill(client, keys, (at) => message(numbered(PREFIX, at), VALUE));
  await quiet(system);
  turn.note("peak memory before, MB", peak());
  const ended = new AbortController();
  const longest = (call: (client: KvClient) => Promise<unknown>): Promise<number[]> =>
    Promise.all(ports.map((port) => longestWait(port, call, ended.signal)));
  const puts = longest((other) => put(other, "/other", VALUE));
  const gets = longest((other) => list(other, "/other"));
  // A deletion goes on if its call times out, so it ends when a count finds nothing.
  const isGone = async (): Promise<boolean> => (await count(client, PREFIX)) === 0;
  await turn
    .attempt(system, "the deletion, ms", () =>
      remove(client, PREFIX, keys).then(
        () => undefined,
        (thrown: Error) =>
          /timed out|timeout|deadline/i.test(thrown.message)
            ? eventually("the keys are gone", isGone, END_TIMEOUT_MS)
            : Promise.reject(thrown),
      ),
    )
    .finally(() => ended.abort());
  turn.note("a bystander's longest put, ms", Math.max(...(await puts)));
  turn.note("a bystander's longest get, ms", Math.max(...(await gets)));
  turn.note("peak memory after, MB", peak());
}

/** The longest time from a call to the next success, until one that began after `ended` has succeeded. */
async function longestWait(
  port: number,
  call: (client: KvClient) => Promise<unknown>,
  ended: AbortSignal,
): Promise<number> {
  using client = new KvClient(port);
  let longestMs = 0;
  for (let isLast = false; !isLast; await sleep(PAUSE_MS)) {
    isLast = ended.aborted;
    const beganMs = performance.now();
    await eventually("a bystander is served", () => call(client).then(() => true), END_TIMEOUT_MS);
    longestMs = Math.max(longestMs, performance.now() - beganMs);
  }
  return longestMs;
}
