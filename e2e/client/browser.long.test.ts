/** The client in a page of another origin, in Chromium, against real processes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually, needs } from "@caucus/base/testing";
import { endpointsOf, waitersAre, withCluster } from "@caucus/cli/testing";
import { type CaucusError, type Client, createClient } from "@caucus/client";
import { withPage } from "./browser-page.ts";

const { skip } = needs("chromium");

/** More than the six connections that a browser opens to a host. */
const EACH = 8;

/** Runs in the page, like the next two. Returns what each watch and each waiter has seen so far. */
async function watchAndWait(client: Client, length: number): Promise<string[][]> {
  const seen = Array.from({ length }, (): string[] => []);
  for (const own of seen) {
    const watch = client.watch({ key: "key" });
    await watch.start;
    void (async () => {
      for await (const { value = "" } of watch) own.push(value);
    })();
    void client
      .lock("lock", (lock) => client.write("fenced", "", { lock }), { ttlMs: 60_000 })
      .then(() => own.push("locked"));
  }
  return seen;
}

/** Opens watches until one of them fails. */
async function firstFailure(client: Client, starts: readonly number[]): Promise<string> {
  const watches = starts.map((from) => client.watch("nothing", { from }));
  const loops = watches.map((watch) => watch[Symbol.asyncIterator]().next());
  const { code, message } = (await Promise.race(loops).catch((error) => error)) as CaucusError;
  for (const watch of watches) watch.close();
  return `${code}: ${message}`;
}

/** Writes more than a subscription may keep unread, from within the loop that reads it. */
async function readSlowly(client: Client): Promise<number[]> {
  const { revision } = await client.write("large", "");
  const versions: number[] = [];
  for await (const change of client.watch("large", { from: revision, until: revision + 7 })) {
    if (change.type === "put" && versions.push(change.version) > 1) continue;
    for (let count = 0; count < 7; count++) await client.write("large", "v".repeat(1_000_000));
  }
  return versions;
}

test(
  "a page watches and waits on one WebSocket, through a killed node and 20 s without a leader",
  { skip },
  () =>
    withPage(({ library, origin, page }) =>
      withCluster({ flags: ["--cors-origins", origin, "--watches-max", "20"] }, async (cluster) => {
        const endpoints = endpointsOf(...cluster.nodes);
        const inPage = (endpoints: string[], timeoutMs: number) =>
          library.evaluateHandle(({ createClient }, options) => createClient(options), {
            endpoints,
            timeoutMs,
          });
        const client = await inPage(endpoints, 30_000);
        const outside = createClient({ endpoints: endpoints.slice(2), timeoutMs: 60_000 });
        await using session = await outside.session();
        let sockets = 0;
        page.on("websocket", () => sockets++);
        const holding = { ttlMs: 300_000 };
        const seen = await outside.lock(
          "lock",
          async () => {
            const seen = await client.evaluateHandle(watchAndWait, EACH);
            await waitersAre(outside, "lock", EACH);
            assert.equal(sockets, 1);
            await session.write("key", "first");
            await cluster.node(1).kill();
            await session.write("key", "killed");
            cluster.node(2).signal("SIGSTOP");
            await sleep(20_000);
            cluster.node(2).signal("SIGCONT");
            await session.write("key", "back");
            await eventually(
              "three changes",
              async () => (await seen.jsonValue()).flat().length === 3 * EACH,
            );
            return seen;
          },
          holding,
        );
        const all = Array(EACH).fill(["first", "killed", "back", "locked"]);
        await eventually("all have held the lock", async () =>
          assert.deepEqual(await seen.jsonValue(), all),
        );
        assert.deepEqual(await client.evaluate(readSlowly), [1, 2, 3, 4, 5, 6, 7, 8]);
        const { revision } = await outside.compact(5);
        assert.match(await client.evaluate(firstFailure, [2]), /^compacted: .* is 5$/);
        const hasty = await inPage(endpoints.slice(2), 3_000);
        assert.match(
          await hasty.evaluate(firstFailure, Array(21).fill(revision)),
          /20 watches are already open/,
        );
      }),
    ),
);
