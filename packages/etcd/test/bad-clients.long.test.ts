/** Heavy clients on the leader of three members, each in a process of its own. */
import assert from "node:assert/strict";
import { connect } from "node:net";
import { type TestContext, test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { ask, must, TRANSPORTS } from "./client.ts";
import { forkMembers, type MemberProcess } from "./member-processes.ts";
import { connectRaw, frame, type RawConnection } from "./raw-grpc.ts";
import { numbered, under } from "./writes.ts";

const MIB = 1_024 * 1_024;
/** One client may have 2,000 of them. */
const CONNECTIONS_MAX = 2_285;
/** The defaults. */
const ELECTION_TIMEOUT_MS = 600;
const WATCHES_MAX = 100_000;

/** Afterwards the leader is the same, holds nothing, and has never exceeded the share of one client. */
async function onLeader(
  t: TestContext,
  body: (leader: MemberProcess) => Promise<void>,
): Promise<void> {
  const [leader] = await forkMembers(t, 3, { etcd: { connectionsMax: CONNECTIONS_MAX } });
  const { term } = await leader.report();
  await body(leader);
  await eventually("it holds nothing", async () =>
    assert.deepEqual((await leader.report()).held, [0, 0, 0, 0, 0]),
  );
  await must(leader.connect(), "Put", { key: "afterwards" });
  const after = await leader.report();
  const [held, resident] = [after.heldBytesMax, after.residentBytesMax].map((bytes) =>
    Math.round(bytes / MIB),
  );
  t.diagnostic(
    `longest turn ${Math.round(after.turnMsMax)} ms, fullest pool ${held} MiB, process ${resident} MiB`,
  );
  assert.ok(after.heldBytesMax <= 32 * MIB);
  assert.ok(after.turnMsMax < ELECTION_TIMEOUT_MS);
  assert.deepEqual([after.leads, after.term], [true, term]);
}

/** Writes the keys in transactions of `step`, and returns the last revision. */
async function putAll(
  leader: MemberProcess,
  keys: readonly string[],
  step = 128,
  valueBytes = 1,
): Promise<number> {
  const client = leader.connect();
  let revision = 0;
  for (let first = 0; first < keys.length; first += step) {
    const value = "v".repeat(valueBytes);
    const success = keys.slice(first, first + step).map((key) => ({ request_put: { key, value } }));
    revision = (await must(client, "Txn", { success })).header?.revision ?? 0;
  }
  client.close();
  return revision;
}

test("E7: one stream has 100,000 watches, and is told why it gets no more", (t) =>
  onLeader(t, async (leader) => {
    const call = leader.connect().open("Watch");
    for (let count = 0; count <= WATCHES_MAX; count++) call.send({ create_request: under("w/") });
    for (let id = 0; id < WATCHES_MAX; id++) assert.equal((await call.next()).watch_id ?? 0, id);
    assert.match(`${(await call.next())["cancel_reason"]}`, /ResourceExhausted.*too many requests/);
    const revision = await putAll(leader, ["w/a"]);
    call.send({ progress_request: {} });
    const told = new Set<number | undefined>();
    for (let count = 0; count < WATCHES_MAX; count++) told.add((await call.next()).watch_id);
    const last = await call.next();
    assert.deepEqual(
      [told.size, last.watch_id, last.header?.revision],
      [WATCHES_MAX, -1, revision],
    );
    call.cancel();
  }));

test("E7: 2,000 connections are served, and beyond the limit one is told why it is not", (t) =>
  onLeader(t, async (leader) => {
    const connections: RawConnection[] = [];
    const streams = [];
    while (connections.length < 2_000) {
      const more = await Promise.all(Array.from({ length: 50 }, () => connectRaw(leader.port)));
      connections.push(...more);
      for (const call of more.map((each) => each.open("Watch"))) {
        call.send({ create_request: { key: "a" } });
        streams.push(call.answers());
      }
    }
    for (const answers of streams) assert.equal((await answers.next()).value?.created, true);
    connections[0]?.open("Put").send({ key: "a" });
    for (const answers of streams) assert.equal((await answers.next()).value?.events?.length, 1);
    const refused = await fetch(`http://127.0.0.1:${leader.port}/version`);
    assert.deepEqual(
      [refused.status, await refused.text()],
      [503, "caucus: all connections are in use"],
    );
    assert.match(`${(await ask(leader.connect(), "Status")).end}`, /^\(14\) /);
    await Promise.all(connections.map((each) => each[Symbol.asyncDispose]()));
    await eventually("all are gone", async () => (await leader.report()).connections === 0);
  }));

test("E7: clients that never read hold up no other", (t) =>
  onLeader(t, async (leader) => {
    const start_revision = 2;
    await putAll(leader, numbered("k/", 24), 3, 500_000);
    const deaf = await Promise.all(Array.from({ length: 10 }, () => connectRaw(leader.port)));
    for (const raw of deaf) {
      for (let count = 0; count < 5; count++) {
        raw.open("Range").send(under("k/"));
        raw
          .open("Watch")
          .send({ create_request: { ...under("k/"), start_revision, fragment: count > 2 } });
      }
      raw.open("Snapshot").send({});
      // Requests for progress, and renewals, without end.
      raw.open("Watch").stream.write(Buffer.concat(Array(200_000).fill(frame(Buffer.of(0x1a, 0)))));
      raw
        .open("LeaseKeepAlive")
        .stream.write(Buffer.concat(Array(200_000).fill(frame(Buffer.of()))));
    }
    const range = { key: btoa("k/"), range_end: btoa("k0") };
    const calls = { "kv/range": range, watch: { create_request: { ...range, start_revision } } };
    const sockets = Object.entries(calls).map(([path, request]) => {
      const body = JSON.stringify(request);
      const socket = connect(leader.port, "127.0.0.1").on("error", () => {});
      socket.write(
        `POST /v3/${path} HTTP/1.1\r\nhost: x\r\ncontent-length: ${body.length}\r\n\r\n${body}`,
      );
      return socket;
    });
    // H29: each first has time to read what it has accepted.
    await eventually("they are cut off", async () => (await leader.report()).cut > 0, 80_000);
    for (const by of TRANSPORTS) {
      const client = leader.connect(by);
      assert.equal((await must(client, "Range", under("k/"))).kvs?.length, 24);
      const watch = client.open("Watch");
      watch.send({ create_request: { ...under("k/"), start_revision } });
      await watch.next();
      for (let count = 0; count < 8; count++) assert.equal((await watch.next()).events?.length, 3);
      watch.cancel();
    }
    for (const socket of sockets) socket.destroy();
    await Promise.all(deaf.map((raw) => raw[Symbol.asyncDispose]()));
  }));

test("E7: 100 puts of a megabyte at once are all made", (t) =>
  onLeader(t, async (leader) => {
    const value = "v".repeat(1_000_000);
    for (const by of TRANSPORTS) {
      const client = leader.connect(by);
      const answers = await Promise.all(
        numbered(`${by}/`, 100).map((key) => ask(client, "Put", { key, value })),
      );
      const ends = answers.flatMap(({ end }) => end ?? []);
      assert.deepEqual(ends, []);
      const { count } = await must(client, "Range", { ...under(`${by}/`), count_only: true });
      assert.equal(count, 100);
    }
  }));

test("E3 E4: the deletion of 20,000 keys reaches many watches on few streams, before their progress", (t) =>
  onLeader(t, async (leader) => {
    await putAll(leader, numbered("d/", 20_000));
    const calls = TRANSPORTS.map((by) => leader.connect(by).open("Watch"));
    for (const call of calls) {
      for (let id = 0; id < 4; id++) {
        call.send({
          create_request: { ...under("d/"), fragment: id % 2 === 0, progress_notify: true },
        });
        await call.next();
      }
    }
    await must(leader.connect(), "DeleteRange", under("d/"));
    const checks = calls.map(async (call) => {
      call.send({ progress_request: {} });
      const keys = Array.from({ length: 4 }, (): string[] => []);
      for (let told = await call.next(); told.watch_id !== -1; told = await call.next())
        for (const { kv } of told.events ?? []) keys[told.watch_id ?? 0]?.push(kv.key);
      for (const each of keys) assert.equal(each.join(), numbered("d/", 20_000).join());
      call.cancel();
    });
    await Promise.all(checks);
  }));

test("E3: many streams get a large revision, though it does not fit into memory for all at once", (t) =>
  onLeader(t, async (leader) => {
    await putAll(leader, numbered("m/", 4), 1, 1_000_000);
    const client = leader.connect();
    const calls = Array.from({ length: 40 }, () => client.open("Watch"));
    for (const call of calls) call.send({ create_request: { ...under("m/"), prev_kv: true } });
    for (const call of calls) await call.next();
    await must(client, "DeleteRange", under("m/"));
    const told: unknown[] = [];
    for (const call of calls)
      told.push(await call.next().then(({ end, events }) => end ?? events?.length));
    assert.deepEqual(told, Array(calls.length).fill(4));
    for (const call of calls) call.cancel();
  }));
