/** Streams of keys on real engines, whose clients are slower than the writes and the compactions. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import { describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "@caucus/base/testing";
import { ask, type NodeProcess, withCluster } from "@caucus/cli/testing";

/** Together far more than the buffers of a socket hold. Every second value is stored apart. */
const KEYS = 10_000;
const valueAt = (place: number): string => `${place}`.padEnd(1_000 + (place % 2) * 6_000, ".");

async function post(node: NodeProcess, path: string, json: object): Promise<{ revision: number }> {
  const { body, status } = await ask(node, `${path}?timeout_ms=25000`, { json });
  assert.equal(status, 200, JSON.stringify(body));
  return body as { revision: number };
}

async function fill(node: NodeProcess): Promise<void> {
  for (let first = 0; first < KEYS; first += 100) {
    const success = Array.from({ length: 100 }, (_, more) => first + more).map((place) => {
      return { op: "put", key: `key/${KEYS + place}`, value: valueAt(place) };
    });
    await post(node, "/api/txn", { success });
  }
}

async function removeWithHistory(node: NodeProcess): Promise<void> {
  const { revision } = await post(node, "/api/txn", {
    success: [{ op: "delete", prefix: "key/" }],
  });
  await post(node, "/api/kv/compact", { revision });
  await eventually("the sweep", async () => {
    const { body } = await ask(node, "/api/kv/retention");
    assert.ok((body as { history_bytes: number }).history_bytes < KEYS * 100);
  });
}

/** Returns a response of which nothing has been read yet. */
async function openStream({ apiAddress }: NodeProcess): Promise<IncomingMessage> {
  const headers = { accept: "application/x-ndjson" };
  const [response] = await once(get(`http://${apiAddress}/api/kv`, { headers }), "response");
  return response;
}

async function linesOf(response: IncomingMessage): Promise<readonly Record<string, unknown>[]> {
  const lines = (await text(response)).trimEnd().split("\n");
  return lines.map((line) => JSON.parse(line));
}

describe("H43, N143", { concurrency: true }, () => {
  for (const engine of ["rocksdb", "lmdb"]) {
    test(`${engine}: a stream outlives a compaction, but not a pause of 60 s`, () =>
      withCluster({ size: 1, flags: ["--storage", engine] }, async (cluster) => {
        const node = cluster.node(1);
        await fill(node);
        const [slow, stalled] = [await openStream(node), await openStream(node)];
        await removeWithHistory(node);
        assert.deepEqual(
          (await linesOf(slow)).map(({ value }) => value),
          Array.from({ length: KEYS }, (_, place) => valueAt(place)),
        );
        await sleep(62_000);
        const last = (await linesOf(stalled)).at(-1);
        assert.match(JSON.stringify(last), /^{"error":.*nothing was read for 60 s/);
      }));
  }
});
