import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { createClient } from "../src/client.ts";
import { deadEndpoint, type FakeNode, type FakeReply, startFakeNode } from "./fake-node.ts";

const ONE = "1".repeat(32);
const TWO = "2".repeat(32);

const ANSWERS: Readonly<Record<string, object>> = {
  "/api/write": { success: true, revision: 7, index: 12, term: 3 },
  "/api/consistent_read": { value: null },
};

/** A node of `cluster` that refuses requests meant for another cluster. */
function startMember(cluster: string): Promise<FakeNode> {
  const headers = { "caucus-cluster": cluster };
  return startFakeNode(({ meantFor, url }): FakeReply => {
    if (meantFor === undefined || meantFor === cluster) {
      return { body: ANSWERS[url.pathname], headers };
    }
    const problem = { code: "wrong_cluster", detail: "another cluster", outcome: "not_applied" };
    return { status: 409, headers, body: problem };
  });
}

describe("endpoints of two clusters", () => {
  it("H17: a client stays with the cluster that answered first, and goes past nodes of another", async () => {
    await using lone = await startMember(ONE);
    await using first = await startMember(TWO);
    await using second = await startMember(TWO);
    const client = createClient({ endpoints: [first.endpoint, lone.endpoint, second.endpoint] });
    await client.write("a", "1");
    await first[Symbol.asyncDispose]();
    await client.write("a", "2");
    assert.equal(lone.seen.at(-1)?.meantFor, TWO);
    assert.equal(second.seen.length, 1);
  });

  it("H17: it fails with both names when nobody else is there, at once when all are of the other", async () => {
    await using node = await startMember(TWO);
    const why = new RegExp(`belongs to cluster ${TWO}, but this client uses cluster ${ONE}`);
    const told = createClient({ endpoints: [node.endpoint], cluster: ONE });
    const applied = { code: "wrong_cluster", message: why, outcome: "not_applied" };
    await assert.rejects(told.write("a", "1"), applied);
    const endpoints = [node.endpoint, await deadEndpoint()];
    const client = createClient({ endpoints, cluster: ONE, timeoutMs: 800 });
    await assert.rejects(client.get("a"), { code: "wrong_cluster", message: why });
  });

  it("H17: an election in the own cluster is not mistaken for another cluster", async () => {
    await using own = await startFakeNode(() => ({ status: 503, body: { code: "no_leader" } }));
    await using other = await startMember(TWO);
    const options = {
      endpoints: [own.endpoint, other.endpoint],
      cluster: ONE,
      retryPauseMs: 10_000,
    };
    await assert.rejects(createClient(options).get("a"), { code: "no_leader" });
  });

  it("H17: a node that joins another cluster during a call is named as such", async () => {
    const replies: FakeReply[] = [
      { status: 503, body: { code: "unavailable" } },
      { status: 409, headers: { "caucus-cluster": TWO } },
    ];
    await using node = await startFakeNode(() => replies.shift() as FakeReply);
    const client = createClient({ endpoints: [node.endpoint], cluster: ONE });
    await assert.rejects(client.get("a"), { code: "wrong_cluster" });
  });

  it("H17: of first requests that are under way together, those to the other cluster fail", async () => {
    let release = (): void => {};
    const released = new Promise<void>((resolve) => {
      release = resolve;
    });
    await using slow = await startFakeNode(async ({ url }): Promise<FakeReply> => {
      if (url.pathname !== "/api/write") return { status: 503, body: { code: "no_leader" } };
      await released;
      return { body: ANSWERS[url.pathname], headers: { "caucus-cluster": ONE } };
    });
    await using other = await startMember(TWO);
    const client = createClient({ endpoints: [slow.endpoint, other.endpoint] });
    const write = client.write("a", "1");
    assert.equal(await client.get("a"), undefined);
    release();
    await assert.rejects(write, { code: "wrong_cluster", outcome: "unknown" });
  });
});
