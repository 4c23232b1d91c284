import assert from "node:assert/strict";
import { once } from "node:events";
import { get } from "node:http";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { RELAY_PATH } from "@caucus/agent";
import { memorySizes, setMemory } from "@caucus/base";
import { eventually } from "@caucus/base/testing";
import { DOWNLOAD_BYTES } from "@caucus/server";
import { agentBefore, startPretender } from "./agent.ts";

test("H84: an agent passes on as many downloads as its memory allows, and further reads wait with nothing", async (t) => {
  // One address may have seven eighths.
  setMemory({ ...memorySizes(), forwarded: 3 * DOWNLOAD_BYTES });
  t.after(() => setMemory(memorySizes()));
  const long = Buffer.alloc(16_000_000);
  let lastUrl: string | undefined;
  const counts = { asked: 0, open: 0 };
  const port = await startPretender(t, (request, response) => {
    response.setHeader("content-type", "application/x-ndjson");
    if (request.url?.includes("short"))
      return void response.write("a", () => setImmediate(() => response.end("b")));
    if (request.url === RELAY_PATH) return void response.writeHead(404).end();
    lastUrl = request.url;
    counts.asked++;
    counts.open++;
    response.once("close", () => counts.open--).write(long);
    ends.push(() => response.end());
  });
  const ends: (() => void)[] = [];
  const { url } = await agentBefore(t, [port]);
  const download = async (path = "/api/kv") => (await once(get(url + path), "response"))[0];
  const [first, second] = [await download(), await download()];
  const third = download("/v1/kv/?recurse&index=7&wait=5m");
  await eventually("the third is dropped", () => counts.asked === 3 && counts.open === 2);
  assert.equal(await (await fetch(`${url}/api/kv?prefix=short`)).text(), "ab");
  const impatient = await fetch(`${url}/api/kv?timeout_ms=50`);
  assert.equal(impatient.status, 503);
  assert.match(await impatient.text(), /at most 2 responses that this agent passes on per client/);

  first.destroy();
  const bodies = [second, await third].map(async (response) => (await buffer(response)).length);
  for (const end of ends) end();
  assert.deepEqual([await Promise.all(bodies), counts.asked], [[long.length, long.length], 5]);
  assert.equal(lastUrl, "/v1/kv/?recurse&index=7&wait=1ms", "its wait was over");
});
