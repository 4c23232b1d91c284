/** Many blocking queries for one large prefix, as a fleet of consul-template makes them. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import { microsOf, quiet } from "./blocking-queries.ts";
import { call, HOST, put, type RegistrySystem } from "./registry-system.ts";

const KEYS = 5_000;
const LIST = "kv/crowd/?recurse";

export async function fillPrefix({ owner }: RegistrySystem): Promise<void> {
  for (let first = 0; first < KEYS; first += 50) {
    const operations = Array.from({ length: 50 }, (_, at) => ({
      KV: { Verb: "set", Key: `crowd/${first + at}`, Value: btoa("v".repeat(100)) },
    }));
    await put(owner, "txn", operations);
  }
}

/** The time from a put until all have the new list, and the CPU time including their asking. */
export async function wakeCrowd(
  system: RegistrySystem,
  count: number,
): Promise<{ ms: number; cpuMs: number }> {
  const leader = await system.leader();
  const present = await call(leader, "GET", LIST);
  await present.text();
  const index = present.headers.get("x-consul-index");
  const url = `http://${HOST}:${leader.httpPort}/v1/${LIST}&index=${index}`;
  const before = microsOf(system);
  const answers: Promise<string>[] = [];
  while (answers.length < count) {
    const request = get(url, { agent: false });
    answers.push(once(request, "response").then(([answer]) => summaryOf(answer)));
    await once(request, "finish");
  }
  await quiet(system);
  const beganMs = performance.now();
  await put(system.owner, "kv/crowd/0", { after: index });
  const summaries = new Set(await Promise.all(answers));
  const result = { ms: performance.now() - beganMs, cpuMs: (microsOf(system) - before) / 1_000 };
  const latest = await call(leader, "GET", LIST);
  const { byteLength } = await latest.arrayBuffer();
  assert.deepEqual([...summaries], [`200 ${latest.headers.get("x-consul-index")} ${byteLength}`]);
  return result;
}

async function summaryOf(answer: IncomingMessage): Promise<string> {
  if (answer.statusCode !== 200) return `${answer.statusCode} ${await text(answer)}`;
  let bytes = 0;
  for await (const chunk of answer) bytes += chunk.length;
  return `${answer.statusCode} ${answer.headers["x-consul-index"]} ${bytes}`;
}
