import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { CaucusError, memorySizes, processScheduler, setMemory, setMemoryShare } from "@caucus/base";
import { contextOf, newServer } from "../../test/contexts.ts";
import { VIEW_BYTES } from "../memory/budgets.ts";
import { type Built, type LongResponse, LongResponses, type ResponsePlan, type Write } from "./long-responses.ts";
import { PAGE_BYTES_MIN, type ResponseMemory } from "./response-memory.ts";

const MIB = 1_024 * 1_024;
const BYTES = new Uint8Array(2 * MIB);

function setUp(standing: "user" | "stranger" = "user") {
  const server = newServer();
  const budgets = server.budgets[standing];
  const responses = new LongResponses(processScheduler);
  const seen = { bytes: 0, pages: [] as number[] };
  async function* pagesOf(total: number, memory: ResponseMemory) {
    for (let left = total; left > 0; ) {
      const bytes = await memory.readPage(0, 1, async (bytesMax) => Math.min(left, bytesMax));
      seen.pages.push(bytes);
      seen.bytes += bytes;
      left -= bytes;
      yield BYTES.subarray(0, bytes);
    }
  }
  const ask = (mib: number, plan: Partial<ResponsePlan<Built>> = {}, address = "10.0.0.1") => {
    const context = Object.assign(contextOf(server, { address }), { standing });
    const response = responses.get(context, {
      permissions: [],
      name: "list",
      async build(memory) {
        memory.tryView();
        return { revision: 5, ...(await memory.gather(pagesOf(mib * MIB, memory))) };
      },
      ...plan,
    });
    return { context, response, close: () => context.close() };
  };
  /** Takes all that slow clients at the first address can have. Returns the function that frees it. */
  const exhaust = (use: "spare" | "views") => {
    const reservation = contextOf(server).reservation(use);
    reservation.resize(use === "views" ? (7 / 8) * reservation.max : 0.75 * reservation.max);
    return () => reservation.close();
  };
  const heldMib = () =>
    (["responses", "records", "views", "spare"] as const).reduce(
      (sum, use) => sum + budgets[use].bytes,
      0,
    ) / MIB;
  return { ask, budgets, exhaust, heldMib, responses, seen };
}

async function sendPages(response: Promise<LongResponse>, write: Write): Promise<void> {
  await (await response).send(write, (whole) => [whole]);
}

test("H150: a shared response counts once, for as long as any client has not read it", async () => {
  const { ask, heldMib, seen } = setUp();
  const crowd = [ask(20), ask(20), ask(20)] as const;
  await Promise.all(crowd.map(({ response }) => response));
  const held = [crowd[0], crowd[2], crowd[1]].map(({ close }) => close() ?? heldMib());
  assert.deepEqual([seen.bytes / MIB, held], [20, [20, 20, 0]]);
});

test("H150: a cached response counts while it is sent, and serves no later revision", async () => {
  const { ask, heldMib, seen } = setUp();
  for (const [revision, readMib] of [
    [5, 3],
    [5, 3],
    [6, 6],
  ] as const) {
    const { response, close } = ask(3, { revision, isCached: true });
    await response;
    assert.deepEqual([seen.bytes / MIB, heldMib()], [readMib, 3]);
    close();
  }
});

test("H43: a build that began without a view is not streamed, even if one becomes free", async () => {
  const { ask, exhaust } = setUp();
  const free = exhaust("views");
  const hadView: boolean[] = [];
  const { response } = ask(0, {
    async build(memory) {
      hadView.push(memory.tryView());
      free();
      async function* pages() {
        yield* [BYTES, BYTES];
      }
      return { revision: 5, ...(await memory.gather(pages(), 0)) };
    },
  });
  assert.ok((await response).built.rest);
  assert.deepEqual(hadView, [false, true]);
});

test("H150: if the client of a build goes, the next one builds the response", async () => {
  const { ask, heldMib } = setUp();
  const [first, second] = [ask(9), ask(9)];
  first.close();
  await assert.rejects(first.response, /the client has gone/);
  assert.deepEqual([(await second.response).built.rest, heldMib()], [undefined, 9]);
});

test("H150: a crowd shares one build while slow clients have all the spare memory", async () => {
  const { ask, exhaust, seen } = setUp();
  exhaust("spare");
  const crowd = await Promise.all(Array.from({ length: 50 }, () => ask(3).response));
  assert.deepEqual([new Set(crowd.map(({ built }) => built)).size, seen.bytes / MIB], [1, 3]);
});

test("H43: a list that outgrows what it has borrowed begins again, and keeps none of it", async () => {
  const { ask, exhaust, heldMib } = setUp();
  exhaust("spare");
  const before = heldMib();
  const { built } = await ask(20, { isCached: true }).response;
  assert.ok(built.rest !== undefined && heldMib() - before < 0.1, `${heldMib() - before} MiB`);
});

test("H150: a request that waits for its own address's share holds up no equal one, and then shares it", async () => {
  const { ask, budgets, exhaust } = setUp();
  exhaust("views");
  const limited = ask(20);
  while (budgets.views.waiting === 0) await setImmediate();
  const other = await ask(20, {}, "10.0.0.2").response;
  assert.equal((await limited.response).built, other.built);
  assert.equal(budgets.views.waiting, 0);
});

test("H43: a streamed response frees what it has gathered, and then reads one page ahead", async () => {
  const { ask, heldMib, seen } = setUp();
  let sent = 0;
  await sendPages(ask(100).response, async (page) => {
    sent += page.length / MIB;
    if (sent < 80 || sent > 81) return;
    await setImmediate();
    assert.ok(seen.bytes / MIB - sent <= 2 && heldMib() <= 4, `${heldMib()} MiB are held`);
  });
  assert.equal(sent, 100);
});

test("H43: the pages of a slow client shrink, and it holds no slot; they grow when it speeds up", async (t) => {
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  const { ask, budgets, heldMib, seen } = setUp();
  let sent = 0;
  await sendPages(ask(300).response, async (page) => {
    sent += page.length / MIB;
    // 50 kB a second.
    if (sent < 40) nowMs += page.length / 50;
    if (sent > 39 && sent < 40)
      assert.deepEqual(
        [page.length, heldMib() * MIB, budgets.slots.bytes],
        [PAGE_BYTES_MIN, VIEW_BYTES, 0],
      );
  });
  assert.equal(sent, 300);
  assert.ok((seen.pages.at(-2) as number) > PAGE_BYTES_MIN);
});

test("H43: a response whose permission ends frees its memory, although its client reads nothing", async () => {
  const { ask, heldMib } = setUp();
  const { context, response } = ask(100);
  const [written, taken] = [Promise.withResolvers<void>(), Promise.withResolvers()];
  const sent = (await response).send(() => {
    written.resolve();
    return taken.promise;
  });
  await written.promise;
  context.end(new CaucusError("unauthenticated", "revoked"));
  assert.equal(heldMib(), 0);
  taken.resolve(true);
  await assert.rejects(sent, /revoked/);
});

test("H261: a node that is nearly full begins a response that can't be streamed only if it fits, and finishes it", async (t) => {
  t.after(() => [setMemory(memorySizes()), setMemoryShare(1)]);
  setMemory(memorySizes(512));
  const growing = (fullAfterMib: number, endMib: number, freeMib = 0) =>
    setUp().ask(0, {
      async build(memory) {
        for (let mib = 1; mib <= endMib; mib++) {
          setMemoryShare(mib > fullAfterMib ? 0 : 1, freeMib * MIB);
          memory.require(mib * MIB);
        }
        return { revision: 1, pieces: [BYTES] };
      },
    }).response;
  await growing(0, 8);
  await growing(9, 32);
  await growing(0, 20, 80);
  await assert.rejects(growing(0, 21, 80), { code: "overloaded" });
  await assert.rejects(growing(0, 9), { code: "overloaded", message: /8388608 bytes while/ });
});

test("H43: responses that can't be streamed grow one at a time, also in the smallest budget", async () => {
  const { ask, budgets } = setUp("stranger");
  const grown: string[] = [];
  const [first, second] = ["a", "b"].map((name) =>
    ask(0, {
      name,
      async build(memory) {
        memory.require(200 * MIB);
        grown.push(name);
        return { revision: 1, pieces: [BYTES] };
      },
    }),
  );
  await first?.response;
  await setImmediate();
  assert.deepEqual([grown, budgets.responses.waiting], [["a"], 1]);
  first?.close();
  await second?.response;
});

test("H150: a cached response keeps only its own bytes alive", async () => {
  const { ask } = setUp();
  const build = async () => ({ revision: 5, pieces: [Buffer.from("tiny"), BYTES.subarray(0, 9)] });
  const first = ask(0, { isCached: true, build });
  await first.response;
  first.close();
  const again = ask(0, { isCached: true, build: () => assert.fail("it is not cached") });
  const { pieces } = (await again.response).built;
  assert.deepEqual(
    pieces.map(({ buffer }) => buffer.byteLength),
    [4, 9],
  );
  again.close();
});

test("H268: near the limit, cached responses are dropped", async (t) => {
  t.after(() => setMemoryShare(1));
  const { ask, responses, seen } = setUp();
  for (const share of [1, 1, 0]) {
    setMemoryShare(share);
    responses.shrink();
    const { close, response } = ask(1.5, { isCached: true });
    await response;
    close();
  }
  assert.equal(seen.bytes / MIB, 3);
});

test("H29: a page that can grow sixfold is read only as far as that is reserved", async () => {
  const { ask, heldMib } = setUp();
  const { response } = ask(0, {
    async build(memory) {
      const [bytes, mib] = await memory.readPage(0, 6, async (bytes) => [bytes, heldMib()] as const);
      assert.ok(bytes > PAGE_BYTES_MIN && 6 * bytes <= mib * MIB);
      return { revision: 5, pieces: [BYTES] };
    },
  });
  await response;
  assert.equal(heldMib(), 2);
});

test("H43: a large record waits only for its stored size, so a dozen slow lists of them hold up no other", async (t) => {
  t.after(() => setMemory(memorySizes()));
  setMemory(memorySizes(512));
  const { ask, budgets } = setUp();
  async function* records(memory: ResponseMemory) {
    for (;;) yield await memory.readPage(1.5 * MIB, 6, async () => BYTES.subarray(0, 1.5 * MIB));
  }
  const build = async (memory: ResponseMemory) => {
    memory.tryView();
    return { revision: 5, ...(await memory.gather(records(memory), 0)) };
  };
  const crowd = Array.from({ length: 13 }, () => ask(0, { name: undefined, build }));
  t.after(() => crowd.map(({ close }) => close()));
  for (const { response } of crowd) response.catch(() => {});
  for (let turns = 0; turns < 20; turns++) await setImmediate();
  assert.deepEqual([budgets.views.held, budgets.records.waiting], [13, 0]);
});
