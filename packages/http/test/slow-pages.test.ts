import assert from "node:assert/strict";
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { json } from "node:stream/consumers";
import { test } from "node:test";
import type { ListBody } from "@caucus/api";
import { startRegistryNode } from "./registry-node.ts";

const READERS = 48;
const VALUE = "v".repeat(100_000);

test("H42, H43: unread pages of 4 MiB delay no large value and no other page, and end whole", async (t) => {
  await using node = await startRegistryNode();
  const url = `http://127.0.0.1:${node.port}/api/kv`;
  const put = async (key: string, body: string) =>
    assert.ok((await fetch(`${url}/${key}`, { method: "PUT", body })).ok);
  const keys = Array.from({ length: 50 }, (_, at) => `k${10 + at}`);
  await Promise.all([put("large", VALUE.repeat(10)), ...keys.map((key) => put(key, VALUE))]);
  const open = async (limit: number): Promise<IncomingMessage> => {
    const request = get(`${url}?prefix=k&limit=${limit}`, { agent: false });
    t.after(() => request.destroy());
    return (await once(request, "response"))[0];
  };
  const shown = async (response: IncomingMessage) => {
    const { entries, more } = (await json(response)) as ListBody;
    return [entries.filter(({ value }) => value === VALUE).map(({ key }) => key), more];
  };
  const unread = await Promise.all(Array.from({ length: READERS }, (_, at) => open(100 + at)));
  assert.ok(unread.some(({ headers }) => headers["transfer-encoding"] === "chunked"));
  assert.equal((await (await fetch(`${url}/large`)).text()).length, 10 * VALUE.length);
  assert.deepEqual(await shown(await open(30)), [keys.slice(0, 30), true]);
  // Only 41 records fit in a page.
  for (const response of unread) assert.deepEqual(await shown(response), [keys.slice(0, 41), true]);
});
