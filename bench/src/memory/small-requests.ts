/** A put, a get and a renewal, again and again. They have a thread, as a crowd blocks the main one for seconds. */
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { parentPort, Worker, workerData } from "node:worker_threads";
import type { Endpoint } from "../wide/drivers/driver.ts";
import { GrpcDriver } from "../wide/drivers/grpc-driver.ts";

export interface SmallResults {
  /** Of the three together. */
  readonly longestMs: number;
  readonly errors: readonly string[];
}

/** Resolves once they are under way, with the function that ends them. */
export async function startSmallRequests(endpoint: Endpoint): Promise<() => Promise<SmallResults>> {
  const thread = new Worker(new URL(import.meta.url), {
    workerData: { smallRequestsTo: endpoint },
  });
  await once(thread, "message");
  return async () => {
    thread.postMessage("end");
    const [results] = (await once(thread, "message")) as [SmallResults];
    await thread.terminate();
    return results;
  };
}

if (parentPort !== null && workerData?.smallRequestsTo !== undefined) {
  const client = new GrpcDriver(workerData.smallRequestsTo);
  const lease = await client.grant();
  const results = { longestMs: 0, errors: [] as string[] };
  let isOver = false;
  parentPort.once("message", () => {
    isOver = true;
  });
  for (parentPort.postMessage("begun"); !isOver; await sleep(50)) {
    const beganMs = performance.now();
    const calls = [
      client.put({ key: "beside", value: "1" }),
      client.get("beside"),
      client.renew(lease),
    ];
    await Promise.all(calls).catch(({ message }: Error) => results.errors.push(message));
    results.longestMs = Math.max(results.longestMs, performance.now() - beganMs);
  }
  parentPort.postMessage(results);
}
