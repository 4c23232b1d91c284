import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { createSeededRng, nextInteger } from "@caucus/base";
import { eventually } from "@caucus/base/testing";
import { type Call, type EtcdClient, must, TRANSPORTS } from "./client.ts";
import { type Member, startMember } from "./member.ts";
import type { Message } from "./message.ts";
import { connectRaw } from "./raw-grpc.ts";
import { fill, numbered, putAll, under } from "./writes.ts";

const PROGRESS = { progress_request: {} };

async function watch(client: EtcdClient, ...requests: readonly Message[]): Promise<Call> {
  const call = client.open("Watch");
  for (const create_request of requests) call.send({ create_request });
  for (let created = 0; created < requests.length; created++)
    assert.equal((await call.next()).created, true);
  return call;
}

function keysOf({ events = [] }: Message): string[] {
  return events.map(({ kv }) => kv.key);
}

let member: Member;
let grpc: EtcdClient;
const latest = (): number => member.node.service.status().revision;

/** The tests of a suite share a member. */
function shareMember(): void {
  before(async () => {
    member = await startMember();
    grpc = member.connect();
  });
  after(() => member[Symbol.asyncDispose]());
}

describe("a stream of watches", () => {
  shareMember();

  for (const transport of TRANSPORTS) {
    it(`E3: names in each header the revision to resume after, by ${transport}`, async () => {
      const first = await putAll(member, ["h/a", "h/b"]);
      await putAll(member, ["h/c"]);
      const call = member.connect(transport).open("Watch");
      call.send({ create_request: { ...under("h/"), start_revision: first } });
      // The watch outlives the requests.
      call.halfClose();
      const told = [await call.next(), await call.next()];
      await putAll(member, ["h/d"]);
      told.push(await call.next());
      assert.deepEqual(
        told.map((each) => [(each.header?.revision ?? 0) - first, ...keysOf(each)].join()),
        ["-1", "1,h/a,h/b,h/c", "2,h/d"],
      );
      call.cancel();
      await member.isIdle();
    });

    it(`E3: gets a large revision whole, or in fragments with nothing between, by ${transport}`, async () => {
      const [whole, inParts] = [{ watch_id: 1 }, { watch_id: 2, fragment: true }];
      const ranges = [whole, inParts, { ...inParts, watch_id: 3 }].map((w) => ({
        ...under("f/"),
        ...w,
      }));
      const call = await watch(member.connect(transport), ...ranges, { key: "g", watch_id: 4 });
      const keys = numbered("f/", 4);
      await putAll(member, keys, 400_000);
      await putAll(member, ["g"]);
      call.send(PROGRESS);
      const told: Message[] = [];
      while (told.at(-1)?.watch_id !== -1) told.push(await call.next());
      const of = (id: number): Message[] => told.filter(({ watch_id }) => watch_id === id);
      assert.deepEqual(of(1).map(keysOf), [keys]);
      assert.ok(of(1)[0]?.events?.every(({ kv }) => kv.value === "v".repeat(400_000)));
      for (const id of [2, 3])
        assert.deepEqual(of(id).map(keysOf), [keys.slice(0, 2), keys.slice(2)]);
      for (const [place, { fragment, watch_id }] of told.entries())
        if (fragment) assert.equal(told[place + 1]?.watch_id, watch_id);
      assert.deepEqual(told.filter(({ fragment }) => fragment).length, 2);
      call.cancel();
      await member.isIdle();
    });
  }
});

describe("a stream that is asked for progress", () => {
  shareMember();

  it("E4: answers each request for progress, after all events up to it and before any later one", async () => {
    const first = latest() + 1;
    const prefixes = ["p/", "p/0", "p/1", "p/2", "quiet"];
    const call = await watch(grpc, ...prefixes.map(under));
    const written: [revision: number, key: string][] = [];
    const write = async (writer: number, puts: number): Promise<void> => {
      const key = `p/${writer}`;
      for (let count = 0; count < puts; count++)
        written.push([await putAll(member, [key], count === writer ? 20_000 : 1), key]);
    };
    const told: Message[] = [];
    const askMeanwhile = async (putsBefore: number): Promise<void> => {
      await write(3, putsBefore);
      const asked = latest();
      for (let count = 0; count < 3; count++) call.send(PROGRESS);
      for (let answers = 0; answers < 3; ) {
        told.push(await call.next());
        const { header, watch_id } = told.at(-1) as Message;
        if (watch_id !== -1) continue;
        answers++;
        assert.ok((header?.revision ?? 0) >= asked);
      }
    };
    try {
      for (let round = 0; round < 40; round++)
        await Promise.all([askMeanwhile(round % 5), ...[0, 1, 2].map((at) => write(at, 8))]);
    } finally {
      call.cancel();
    }
    written.sort(([a], [b]) => a - b);
    const seen = prefixes.map((): number[] => []);
    for (const { events = [], header: { revision = 0 } = {}, watch_id = 0 } of told) {
      seen[watch_id]?.push(...events.map(({ kv }) => kv.mod_revision));
      if (watch_id !== -1) continue;
      const due = prefixes.map((prefix) =>
        written.filter(([at, key]) => at <= revision && key.startsWith(prefix)).map(([at]) => at),
      );
      assert.deepEqual(seen, due, `at revision ${revision}`);
    }
    assert.ok(latest() > first + 40);
  });
});

describe("a stream whose watches are at different revisions", () => {
  shareMember();

  it("E4: watches that catch up in joined messages are answered exactly where they stand", async () => {
    const start_revision = latest() + 1;
    for (let count = 0; count < 300; count++) await putAll(member, ["j"], 1_000);
    const call = grpc.open("Watch");
    let isWriting = true;
    const writer = async (): Promise<void> => {
      while (isWriting) await putAll(member, ["j"]);
    };
    const writers = Promise.all([writer(), writer(), writer()]);
    const seen: number[][] = [];
    for (let round = 0; round < 20; round++) {
      seen.push([]);
      call.send({ create_request: { key: "j", start_revision } });
      call.send(PROGRESS);
      for (let id = 0; id !== -1; ) {
        const { created, events = [], header, watch_id = 0 } = await call.next();
        id = watch_id;
        seen[id]?.push(...events.map(({ kv }) => kv.mod_revision));
        for (const each of id === -1 ? seen : created ? [] : [seen[id]])
          assert.equal(each?.at(-1), header?.revision);
      }
    }
    isWriting = false;
    await writers;
    call.cancel();
    for (const each of seen)
      assert.ok(each.every((revision, at) => revision === start_revision + at));
  });

  it("E4: answers a request for progress that came while another one waited", async () => {
    const call = await watch(grpc, { key: "later", start_revision: latest() + 2 });
    call.send(PROGRESS);
    call.send(PROGRESS);
    call.send({ cancel_request: { watch_id: 5 } });
    call.send({ create_request: { key: "b", range_end: "a" } });
    // No progress is told while a watch begins in the future: its client would resume too early.
    assert.equal((await call.next()).canceled, true);
    const revision = await putAll(member, ["other"]);
    const startMs = performance.now();
    for (const answer of [await call.next(), await call.next()])
      assert.deepEqual([answer.watch_id, answer.header?.revision], [-1, revision]);
    assert.ok(performance.now() - startMs < 8_000, "only the mark of a quiet watch has brought it");
    call.cancel();
  });
});

describe("a stream without a watch that has begun", () => {
  shareMember();

  it("E4: a client that resumes after any message gets each event exactly once", async () => {
    for (let seed = 1; seed <= 20; seed++) {
      const rng = createSeededRng(seed);
      const keys = ["a", "b", "c"].map((name) => `resumed/${seed}/${name}`);
      const starts = keys.map(() => latest() + 1 + nextInteger(rng, 5));
      const call = await watch(
        grpc,
        ...keys.map((key, id) => ({ key, start_revision: starts[id] })),
      );
      call.send(PROGRESS);
      const due: number[][] = [[], [], []];
      for (let count = 0; count < 8; count++) {
        const id = nextInteger(rng, 3);
        await must(grpc, "Put", { key: keys[id] });
        if (latest() >= (starts[id] as number)) due[id]?.push(latest());
      }
      for (let left = due.flat().length + 1; left > 0; ) {
        const { events = [], header, watch_id: id = 0 } = await call.next();
        const revision = Number(header?.revision);
        for (const { kv } of events) assert.equal(due[id]?.shift(), kv.mod_revision);
        left -= Math.max(1, events.length);
        // Go's client would now resume these watches after that revision.
        for (const each of id === -1 ? [0, 1, 2] : [id]) {
          assert.ok(revision + 1 >= (starts[each] as number), `seed ${seed}: a watch goes back`);
          assert.ok(
            due[each]?.every((later) => later > revision),
            `seed ${seed}: a watch skips`,
          );
          starts[each] = revision + 1;
        }
      }
      call.cancel();
    }
  });

  it("E4: answers a request for progress without any watch", async () => {
    const call = await watch(grpc);
    call.send({});
    call.send(PROGRESS);
    assert.equal((await call.next()).header?.revision, latest());
    call.cancel();
  });
});

describe("a member that applies puts and their compaction together", () => {
  shareMember();

  it("N187: tells its watches first, also the previous values", async () => {
    const call = await watch(grpc, { key: "quiet" }, { key: "busy", prev_kv: true });
    const first = (await putAll(member, ["busy"])) + 1;
    await call.next();
    const { service } = member.node;
    const put = { kind: "put", key: Buffer.from("busy"), value: Buffer.from("v") } as const;
    await Promise.all(
      [put, put, put, { kind: "compact", revision: first + 2 } as const].map((command) =>
        service.write(command),
      ),
    );
    const told: unknown[] = [];
    while (told.length < 3)
      for (const { kv, prev_kv } of (await call.next()).events ?? assert.fail("it has ended"))
        told.push([kv.mod_revision, prev_kv?.mod_revision]);
    assert.deepEqual(
      told,
      [first, first + 1, first + 2].map((revision) => [revision, revision - 1]),
    );
    await putAll(member, ["quiet"]);
    assert.deepEqual(keysOf(await call.next()), ["quiet"]);
    call.cancel();
  });
});

describe("a member with large events", () => {
  shareMember();

  it("E3: cancels, as compacted, only the watch whose revision is too large for one message", async () => {
    await fill(member, "x/", 33, 1_000_000);
    const call = await watch(grpc, { ...under("x/"), prev_kv: true }, under("x/"));
    await must(grpc, "DeleteRange", under("x/"));
    const told = [await call.next(), await call.next()];
    const [large, small] = told.sort((a, b) => (a.watch_id ?? 0) - (b.watch_id ?? 0));
    assert.match(`${large?.["cancel_reason"]}`, /more than \d+ bytes; watch with fragment/);
    assert.equal(small?.events?.length, 33);
    call.cancel();
    // Some clients resume from the revision that they are told, and must not fail there again.
    const start_revision = Number(large?.["compact_revision"]);
    assert.equal(start_revision, latest() + 1);
    const resumed = await watch(grpc, { ...under("x/"), prev_kv: true, start_revision });
    await must(grpc, "Put", { key: "x/next" });
    assert.deepEqual(keysOf(await resumed.next()), ["x/next"]);
    resumed.cancel();
    await member.isIdle();
  });

  it("E7: holds one message for a client that does not read, and goes on when it does", async () => {
    await using raw = await connectRaw(member.port);
    const [slow, gone] = [raw.open("Watch"), raw.open("Watch")];
    const start_revision = latest() + 1;
    for (const call of [slow, gone])
      call.send({ create_request: { ...under("s/"), start_revision } });
    await putAll(member, numbered("s/", 3), 500_000);
    for (const key of numbered("s/", 8, 3)) await putAll(member, [key], 500_000);
    const { events } = member.server.budgets.user;
    // More is reserved only while a revision is being joined.
    await eventually("both wait", () => events.bytes > 3_000_000 && events.bytes < 3_200_000);
    slow.send(PROGRESS);
    gone.stream.close(8);
    const keys: string[] = [];
    for await (const answer of slow.answers()) {
      if (answer.watch_id === -1) break;
      keys.push(...keysOf(answer));
    }
    assert.deepEqual(keys, numbered("s/", 11));
    slow.stream.close(8);
    await member.isIdle();
  });

  it("ends an answer of the gateway whose only watch is canceled: Patroni would overlook that", async () => {
    await must(grpc, "Compact", { revision: latest() });
    const call = await watch(member.connect("gateway"), { key: "a", start_revision: 2 });
    call.halfClose();
    assert.equal((await call.next())["compact_revision"], latest());
    assert.deepEqual(await call.next(), { end: "OK" });
  });
});

describe("a member that stops", () => {
  it("E70: tells their progress to the watches that could not resume, and to no others", async () => {
    await using own = await startMember();
    const call = await watch(own.connect(), under("quiet/"), under("busy/"));
    await putAll(own, ["other/a"]);
    const revision = await putAll(own, ["other/b"]);
    await own.node.service.write({ kind: "compact", revision });
    const latest = await putAll(own, ["busy/a"]);
    assert.deepEqual(keysOf(await call.next()), ["busy/a"]);
    // A watch knows its progress within ten seconds, or as soon as its client asks.
    call.send(PROGRESS);
    await call.next();
    own.server.endStreams();
    const notice = await call.next();
    assert.deepEqual(
      [notice.watch_id ?? 0, notice.header?.revision, keysOf(notice)],
      [0, latest, []],
    );
    assert.equal((await call.next()).end, "(14) etcdserver: server stopped");
  });
});
