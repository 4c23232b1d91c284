/** H150: what many readers, slow readers and long waits cost in Consul's dialect. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { newRegistration, type RunningRegistry } from "@caucus/registry";
import { type ListeningServer, withServer } from "./listening-server.ts";

/** A registry with one service, which counts how often an instance is written out. */
function registryWith(instances: number, tags: readonly string[] = []) {
  const seen = { written: 0, waits: new Set<() => void>() };
  const node = {
    name: "n",
    gossipName: "n",
    address: "192.0.2.1",
    meta: [],
    checks: [],
    state: "up",
  };
  const entries = Array.from({ length: instances }, (_, at) => ({
    node,
    instance: {
      ...newRegistration({ service: "web", id: `web${at}`, tags }),
      get port(): number {
        seen.written++;
        return 80;
      },
    },
  }));
  let view = { index: 5, entries };
  const catalog = { head: { index: 9 }, service: () => view };
  const wait = (_topic: unknown, _index: number, _waitMs: number, signal: AbortSignal) =>
    new Promise<void>((resolve) => {
      const end = (): void => resolve(void seen.waits.delete(end));
      seen.waits.add(end);
      signal.addEventListener("abort", end);
    });
  const registry = {
    registry: { catalog: () => catalog, wait, subscribe: () => () => {} },
    userOf: () => ({ rights: async () => () => true }),
  } as unknown as RunningRegistry;
  const change = (): void => {
    view = { index: 6, entries };
    for (const end of seen.waits) end();
  };
  return { registry, seen, change };
}

async function open({ url }: ListeningServer, query: string): Promise<IncomingMessage> {
  return (
    await once(get(`${url}/v1/health/service/web?${query}`, { agent: false }), "response")
  )[0];
}

test("H150: the waiters of one query share its body, though their copies would exceed the budget", async () => {
  const { change, registry, seen } = registryWith(1_000, ["t".repeat(1_000)]);
  await withServer(
    async (server) => {
      const answers = Array.from({ length: 40 }, (_, at) =>
        open(server, `index=5&wait=${60 + at}s`),
      );
      await eventually("all wait", () => seen.waits.size === 40);
      change();
      const bodies = await Promise.all((await Promise.all(answers)).map((answer) => text(answer)));
      assert.equal(new Set(bodies).size, 1);
      assert.equal(JSON.parse(bodies[0] ?? "").length, 1_000);
      // The first 16 KiB show that the answer is long, and are written again.
      assert.ok(seen.written <= 1_032, `${seen.written} entries were written`);
    },
    { registry },
  );
});

test("H150: a wait outlasts the idle timeout, and ends when its client goes", async () => {
  const { registry, seen } = registryWith(1);
  await withServer(
    async (server) => {
      assert.equal((await open(server, "index=5&wait=900ms")).resume().statusCode, 200);
      const leaving = get(`${server.url}/v1/health/service/web?index=5`, { agent: false });
      await eventually("it waits", () => seen.waits.size === 1);
      leaving.on("error", () => {}).destroy();
      await eventually("it has ended", () => seen.waits.size === 0);
    },
    { registry, connectionTimeoutMs: 400 },
  );
});
