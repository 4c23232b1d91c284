import assert from "node:assert/strict";
import { Socket } from "node:net";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { silentLogger } from "@caucus/base";
import { createBudgets } from "../memory/budgets.ts";
import { type AnswerPlan, type Built, LongAnswers } from "./long-answers.ts";

const MIB = 1_024 * 1_024;
const PAGE = new Uint8Array(MIB);

function setUp(standing: "user" | "stranger" = "user") {
  const budgets = createBudgets(MIB, silentLogger);
  const answers = new LongAnswers(budgets);
  const seen = { pages: 0 };
  async function* pagesOf(count: number) {
    for (let at = 0; at < count; at++) {
      seen.pages++;
      yield PAGE;
    }
  }
  const ask = (pages: number, plan: Partial<AnswerPlan<Built>> = {}) => {
    const listeners: (() => void)[] = [];
    const answer = answers.get(
      { socket: new Socket(), standing, onClose: (closed) => listeners.push(closed) },
      {
        name: "list",
        build: async (memory) =>
          memory.scope === "slot"
            ? { revision: 5, ...(await memory.gather(pagesOf(pages))) }
            : undefined,
        ...plan,
      },
    );
    return { answer, close: () => listeners.map((closed) => closed()) };
  };
  const heldMib = () =>
    (budgets.answers.bytes + budgets.lists.bytes + budgets.gathered.bytes) / MIB;
  return { ask, heldMib, seen };
}

test("H150: a shared answer counts once, for as long as any client has not read it", async () => {
  const { ask, heldMib, seen } = setUp();
  const crowd = [ask(20), ask(20), ask(20)] as const;
  await Promise.all(crowd.map(({ answer }) => answer));
  const held = [crowd[0], crowd[2], crowd[1]].map(({ close }) => close() && heldMib());
  assert.deepEqual([seen.pages, held], [20, [20, 20, 0]]);
});

test("H150: a cached answer counts while it is sent, and serves no later revision", async () => {
  const { ask, heldMib, seen } = setUp();
  for (const [revision, pages] of [
    [5, 3],
    [5, 3],
    [6, 6],
  ] as const) {
    const { answer, close } = ask(3, { revision, isCached: true });
    await answer;
    assert.deepEqual([seen.pages, heldMib()], [pages, 3]);
    close();
  }
});

test("H150: if the client of a build goes, the next one builds the answer", async () => {
  const { ask, heldMib } = setUp();
  const [first, second] = [ask(9), ask(9)];
  first.close();
  await assert.rejects(first.answer, /the client has gone/);
  assert.deepEqual([(await second.answer).built.pieces.length, heldMib()], [9, 9]);
});

test("H43: a streamed answer frees what it has gathered, and then reads one page ahead", async () => {
  const { ask, heldMib, seen } = setUp();
  let sent = 0;
  for await (const _page of (await ask(100).answer).parts((whole) => [whole])) {
    if (++sent === 80) assert.deepEqual([seen.pages, heldMib()], [81, 4]);
  }
  assert.equal(sent, 100);
});

test("H43: answers that can't be streamed grow one at a time, also in the smallest budget", async () => {
  const { ask, heldMib } = setUp("stranger");
  const grown: string[] = [];
  const [first, second] = ["a", "b"].map((name) =>
    ask(0, {
      name,
      async build(memory) {
        if (memory.scope !== "slot") return undefined;
        await memory.grow(200 * MIB);
        grown.push(name);
        return { revision: 1, pieces: [PAGE] };
      },
    }),
  );
  await first?.answer;
  await setImmediate();
  assert.deepEqual([grown, heldMib()], [["a"], 0]);
  first?.close();
  await second?.answer;
});
