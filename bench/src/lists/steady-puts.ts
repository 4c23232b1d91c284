/**
 * A worker thread that sends small puts at a fixed rate, answered or not, so that a stall counts for
 * every put that meets it. It posts once when it begins, and then their times in ms, sorted.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { parentPort, workerData } from "node:worker_threads";
import { message } from "../etcd-client/etcd-calls.ts";
import { KvClient } from "../etcd-client/kv-client.ts";

const PUTS = 500;
const INTERVAL_MS = 10;

using client = new KvClient(workerData as number);
const put = async (): Promise<number> => {
  const sentMs = performance.now();
  await client.call("Put", message("/registry/leases/small", "x".repeat(100)));
  return performance.now() - sentMs;
};
await put();
parentPort?.postMessage("begun");
const puts: Promise<number>[] = [];
while (puts.length < PUTS) {
  await sleep(INTERVAL_MS);
  puts.push(put());
}
parentPort?.postMessage((await Promise.all(puts)).sort((left, right) => left - right));
