import assert from "node:assert/strict";
import { test } from "node:test";
import type { CaucusError, Watch } from "../src/index.ts";
import { retentionAt, type ScriptedCluster, scriptedCluster } from "./scripted-cluster.ts";

function stored(revision: number, value = "1"): object {
  return {
    value,
    encoding: "utf-8",
    create_revision: 1,
    mod_revision: revision,
    version: 1,
    lease: "0",
  };
}

function put(revision: number, key: string, more = false): object {
  const events = [{ type: "put", key, key_encoding: "utf-8", record: stored(revision) }];
  return { kind: "events", revision, events, more };
}

const mark = (revision: number): object => ({ kind: "mark", revision });

/** The keys that have come, and then how the loop has ended. */
function collect(watch: Watch): readonly string[] {
  const seen: string[] = [];
  const loop = async (): Promise<void> => {
    for await (const { key } of watch) seen.push(key);
  };
  loop().then(
    () => seen.push("end"),
    ({ code, oldestRevision }: CaucusError) => seen.push(`${code} ${oldestRevision ?? ""}`.trim()),
  );
  return seen;
}

function positions({ subscriptions }: ScriptedCluster): readonly string[] {
  return subscriptions.map(
    (each) => `${each.endpoint.at(-1)} ${"revision" in each && each.revision}`,
  );
}

test("a watch goes on after its last whole revision, even if it broke before the first", async (t) => {
  const latest = [10, 20, 20, 20];
  const cluster = scriptedCluster(t, {
    answer: () => retentionAt(latest.shift() ?? 0),
    streams: [
      ["cut"],
      [put(11, "a"), put(12, "b", true), "cut"],
      [put(12, "b", true), mark(11), put(12, "c"), mark(15), { kind: "waiting", reason: "alone" }],
      [{ kind: "compacted", oldest_revision: 18 }],
    ],
  });
  const seen = collect(cluster.client.watch(""));
  await cluster.pass(1_000);
  assert.deepEqual(seen, ["a", "b", "c", "compacted 18"]);
  assert.deepEqual(positions(cluster), ["a 11", "b 11", "a 12", "b 16"]);
});

test("a node that is silent for two marks is left for another", async (t) => {
  const cluster = scriptedCluster(t, { streams: [[mark(10)], [put(11, "a")]] });
  const seen = collect(cluster.client.watch("", { until: 11 }));
  await cluster.pass(21_000);
  assert.equal(seen.length, 0);
  await cluster.pass(2_000);
  assert.deepEqual(seen, ["a", "end"]);
  assert.deepEqual(positions(cluster), ["a 11", "b 11"]);
});

test("a loop body of 40 s is no silence, and nothing is read ahead of it", async (t) => {
  let sent = 10;
  function* endless(): Generator<object> {
    for (;;) yield put(++sent, "a");
  }
  const cluster = scriptedCluster(t, { streams: [endless()] });
  for await (const { revision } of cluster.client.watch("", { until: 12 })) {
    await cluster.pass(40_000);
    assert.equal(sent, revision);
  }
  assert.deepEqual(positions(cluster), ["a 11"]);
});

test("a position that the cluster has not reached is an error, not silence", async (t) => {
  const cluster = scriptedCluster(t, {});
  const seen = collect(cluster.client.watch("", { from: 12 }));
  await cluster.pass(1);
  assert.deepEqual(seen, ["future_revision"]);
});

test("a node that hangs before its first message is left within the timeout", async (t) => {
  const cluster = scriptedCluster(t, { streams: [[], [put(11, "a")]] });
  const seen = collect(cluster.client.watch("", { timeoutMs: 1_000 }));
  await cluster.pass(1_000);
  assert.deepEqual(seen, ["a"]);
});

test("a cluster that has gone back to an earlier revision ends the watch, and gets no more writes", async (t) => {
  const cluster = scriptedCluster(t, { streams: [[put(11, "a"), "cut"]] });
  const seen = collect(cluster.client.watch(""));
  await cluster.pass(1_000);
  assert.deepEqual(seen, ["a", "wrong_cluster"]);
  await assert.rejects(cluster.client.write("a", ""), {
    code: "wrong_cluster",
    outcome: "not_applied",
  });
});

test("a watch fails if it can't begin, but then outlasts any outage until it is ended", async (t) => {
  let isDown = false;
  const broken = [mark(10), "cut"] as const;
  const { client, pass } = scriptedCluster(t, {
    answer: () => (isDown ? "cut" : undefined),
    streams: [broken, broken],
  });
  const stopping = new AbortController();
  const closed = client.watch("");
  const seen = [collect(closed), collect(client.watch("", { signal: stopping.signal }))];
  isDown = true;
  seen.push(collect(client.watch("")));
  // Nobody ever looks at this one, so its failure must not be an unhandled rejection.
  client.watch("");
  await pass(100_000);
  assert.deepEqual(seen, [[], [], ["unavailable"]]);
  closed.close();
  stopping.abort();
  await pass(1);
  assert.deepEqual(seen, [["end"], ["aborted"], ["unavailable"]]);
});

test("a watch that can't begin says what has failed, even if its last attempts met silence", async (t) => {
  const { client, pass } = scriptedCluster(t, { streams: [["cut"]] });
  const refused = assert.rejects(client.watch("")[Symbol.asyncIterator]().next(), {
    message: /broke \(cut\)/,
  });
  await pass(20_000);
  await refused;
});

test("a mirror watches from the revision of its list, and lists again after a compaction", async (t) => {
  const page = (more: boolean, ...entries: readonly object[]) => ({ more, entries, revision: 10 });
  const answers = [
    ...[
      retentionAt(10),
      page(true, { key: "gone", ...stored(3) }),
      page(false, { key: "same", ...stored(4) }),
    ],
    ...[
      retentionAt(30),
      page(false, { key: "bad", ...stored(20, "{") }, { key: "same", ...stored(4) }),
    ],
  ];
  const streams = [
    [{ kind: "compacted", oldest_revision: 25 }],
    [put(31, "x", true), put(31, "y")],
  ];
  const cluster = scriptedCluster(t, { answer: () => answers.shift(), streams });
  const changes: (readonly string[])[] = [];
  const mirror = await cluster.client
    .json()
    .mirror("", { onChange: (keys) => new Promise(() => changes.push(keys)) });
  await cluster.pass(3_000);
  assert.deepEqual(positions(cluster), ["a 11", "a 31"]);
  assert.match(`${cluster.requests[2]}`, /after=gone.*revision=10/);
  assert.deepEqual(changes, [
    ["gone", "bad"],
    ["x", "y"],
  ]);
  assert.deepEqual(
    [mirror.get("x"), mirror.get("gone"), mirror.revision, mirror.ageMs],
    [1, undefined, 31, 3_000],
  );
  assert.throws(() => mirror.get("bad"), { code: "invalid_value" });
  mirror.close();
  assert.throws(() => mirror.get("x"), { code: "aborted" });
});

test("a change says if what its key had before is compacted", async (t) => {
  const event = { type: "put", key: "a", key_encoding: "utf-8", record: stored(11) };
  const events = [{ ...event, previous_compacted: true }, event];
  const cluster = scriptedCluster(t, {
    answer: () => retentionAt(10),
    streams: [[{ kind: "events", revision: 11, events, more: false }]],
  });
  const seen: unknown[] = [];
  const loop = async (): Promise<void> => {
    const watch = cluster.client.watch("", { previous: true, until: 11 });
    for await (const { previousCompacted } of watch) seen.push(previousCompacted);
  };
  await Promise.all([loop(), cluster.pass(1_000)]);
  assert.deepEqual(seen, [true, undefined]);
});
