import assert from "node:assert/strict";
import { test } from "node:test";
import { scriptedCluster } from "./scripted-cluster.ts";

const OPENED = { session: 3, ttl_ms: 600_000, window: 2 };
const WRITTEN = { revision: 7, index: 12, term: 3 };
const EXPIRED = { status: 409, code: "session_expired", detail: "gone", outcome: "not_applied" };

function numbers(requests: readonly URL[]): readonly string[] {
  return requests
    .filter(({ pathname }) => pathname === "/api/write")
    .map(({ searchParams }) =>
      ["session", "sequence", "lowest_unanswered"].map((name) => searchParams.get(name)).join(),
    );
}

test("a write is sent again with its number, and none gets ahead of the window", async (t) => {
  const answers = ([OPENED, "hang", WRITTEN, "cut"] as const).values();
  const { client, pass, requests } = scriptedCluster(t, {
    answer: () => answers.next().value ?? WRITTEN,
  });
  await using session = await client.session();
  await Promise.all([...["a", "b", "c"].map((key) => session.write(key, "")), pass(5_000)]);
  assert.deepEqual(numbers(requests), ["3,1,1", "3,2,1", "3,1,1", "3,1,1", "3,3,3"]);
});

test("when a session is gone, unanswered writes are unknown, and nothing is sent again", async (t) => {
  const answers = ([OPENED, "hang", "cut", EXPIRED] as const).values();
  const { client, requests } = scriptedCluster(t, { answer: () => answers.next().value });
  const session = await client.session();
  const ends = (outcome: string): Promise<void> =>
    assert.rejects(session.write("a", ""), { code: "session_expired", outcome });
  await Promise.all([ends("unknown"), ends("unknown"), ends("not_applied")]);
  await ends("not_applied");
  assert.deepEqual(numbers(requests), ["3,1,1", "3,2,1", "3,2,1"]);
});

test("a write whose outcome is unknown does not say that nothing was executed", async (t) => {
  const expired = { ...EXPIRED, detail: "gone; nothing was executed" };
  const answers = ([OPENED, "cut", expired] as const).values();
  const { client } = scriptedCluster(t, { answer: () => answers.next().value });
  await assert.rejects((await client.session()).write("a", ""), {
    outcome: "unknown",
    message: "gone; an earlier attempt may have been executed",
  });
});

test("later refusals do not make a write certain that may have happened", async (t) => {
  const answers = ([OPENED, "cut"] as const).values();
  const refusal = { status: 503, code: "no_leader", detail: "", outcome: "not_applied" };
  const { client, pass } = scriptedCluster(t, { answer: () => answers.next().value ?? refusal });
  const session = await client.session();
  await Promise.all([assert.rejects(session.write("a", ""), { outcome: "unknown" }), pass(5_000)]);
});

test("without a session, writes that hang are unknown, and the next one goes elsewhere", async (t) => {
  const { client, pass } = scriptedCluster(t, {
    answer: ({ host }) => (host === "a" ? "hang" : WRITTEN),
  });
  const hangs = (): Promise<void> => assert.rejects(client.write("a", ""), { outcome: "unknown" });
  await Promise.all([hangs(), hangs(), pass(6_000)]);
  await Promise.all([client.write("a", ""), pass(6_000)]);
});

test("an aborted write is unknown only if it was sent", async (t) => {
  const { client, pass } = scriptedCluster(t, { answer: () => "hang" });
  const stopping = new AbortController();
  const { signal } = stopping;
  const sent = client.write("a", "", { signal });
  await pass(1);
  stopping.abort();
  await assert.rejects(sent, { code: "aborted", outcome: "unknown" });
  await assert.rejects(client.write("a", "", { signal }), {
    code: "aborted",
    outcome: "not_applied",
  });
});
