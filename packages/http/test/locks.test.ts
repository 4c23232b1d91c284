import assert from "node:assert/strict";
import { test } from "node:test";
import { CaucusError } from "@caucus/base";
import { eventually } from "@caucus/base/testing";
import { SentEventReader } from "../testing/sent-events.ts";
import { type Api, createApi, type Reply } from "./api.ts";
import { SocketClient } from "./socket-client.ts";

const LOCK = "/api/locks/jobs";

interface Scene extends Api {
  readonly url: string;
  /** Kinds of all commands that were written since the scene began. */
  readonly commands: readonly string[];
  waiters(count: number): Promise<unknown>;
  /** Resolves when the first message has come. */
  stream(lease: string): Promise<Response>;
}

/** Leases 1 to 50 exist, and the first holds the lock with token 2. */
async function withLock(body: (scene: Scene) => Promise<void>): Promise<void> {
  const api = await createApi({ closeGraceMs: 100 });
  const { server, service } = api;
  const url = `http://127.0.0.1:${(await server.listen("127.0.0.1", 0)).port}`;
  for (let lease = 1n; lease <= 50n; lease++) {
    await service.write({ kind: "grant-lease", lease, ttlMs: lease === 50n ? 1_000 : 60_000 });
  }
  await api.post(LOCK, { lease: "1", value: "one" });
  const commands: string[] = [];
  const { write } = service;
  service.write = (command, options) => {
    commands.push(command.kind);
    return write(command, options);
  };
  const headers = { accept: "text/event-stream", "content-type": "application/json" };
  await body({
    ...{ ...api, url, commands },
    waiters: (count) =>
      eventually(`${count} waiters`, async () => (await api.get(LOCK)).json()["waiters"] === count),
    stream: (lease) =>
      fetch(url + LOCK, { method: "POST", headers, body: JSON.stringify({ lease }) }),
  }).finally(() => server.close());
}

function outcomeOf(reply: Reply): string {
  const { code = "", reason = code } = reply.json();
  return `${reply.status} ${reason}`.trim();
}

test("a try, and a wait whose time is over, leave nothing in the queue", () =>
  withLock(async ({ get, post }) => {
    assert.equal(outcomeOf(await post(LOCK, { lease: "2" })), "409 lock_held");
    assert.equal(outcomeOf(await post(`${LOCK}?wait=10ms`, { lease: "2" })), "409 lock_held");
    const holder = { key: "jobs/1", lease: "1", token: 2, value: "one", encoding: "utf-8" };
    assert.deepEqual((await get(LOCK)).json(), { holder, waiters: 0, revision: 4 });
    assert.equal((await post(LOCK, { lease: "1" })).json()["token"], 2);
  }));

test("H90: each route writes with the token of the holder, and with no other", () =>
  withLock(async ({ post, send }) => {
    const outcomes = async (query: string): Promise<readonly string[]> => {
      const replies = [
        await send("PUT", `/api/kv/a?${query}`),
        await send("PUT", `/api/kv/a?ttl_ms=1000&${query}`, { "if-match": "*" }),
        await send("DELETE", `/api/kv/a?${query}`),
        await post(`/api/write?${query}`, { key: "a", value: "", lease: "3" }),
        await post(`/api/delete?${query}`, { key: "a" }),
        await post(`/api/txn?${query}`, { success: [{ op: "put", key: "a", value: "" }] }),
        await post(`/api/txn?${query}`, { success: [{ op: "get", key: "a" }] }),
      ];
      return [...new Set(replies.map(outcomeOf))];
    };
    assert.deepEqual(await outcomes("lock=jobs&token=2"), ["200"]);
    assert.deepEqual(await outcomes("lock=other&token=2"), ["409 lock_lost"]);
    for (const query of ["lock=jobs", "token=2", "lock=jobs&token=", "lock=&token=2"]) {
      assert.deepEqual(await outcomes(query), ["400 invalid_argument"]);
    }
    await send("DELETE", `${LOCK}?lease=1&token=2`);
    assert.deepEqual(await outcomes("lock=jobs&token=2"), ["409 lock_lost"]);
    await post(LOCK, { lease: "1" });
    assert.deepEqual(await outcomes("lock=jobs&token=2"), ["409 lock_lost"]);
  }));

test("a release says what it did", () =>
  withLock(async ({ send }) => {
    const release = async (lease: number): Promise<string> =>
      outcomeOf(await send("DELETE", `${LOCK}?lease=${lease}&token=2`));
    assert.equal(await release(2), "409 wrong_token");
    assert.equal(await release(1), "200");
    assert.equal(await release(1), "404 no_claim");
    await send("DELETE", "/api/leases/1");
    assert.equal(await release(1), "404 unknown_lease");
  }));

test("H91: 40 waiters are served in order, with two entries for each hand-over", () =>
  withLock(async ({ commands, send, stream }) => {
    const streams: Response[] = [];
    for (let lease = 2; lease <= 41; lease++) streams.push(await stream(`${lease}`));
    for (const [place, response] of streams.entries()) {
      const before = commands.length;
      await send("DELETE", `${LOCK}?lease=${place + 1}&token=${place + 2}`);
      const last = new SentEventReader().read(await response.text()).at(-1);
      assert.deepEqual([last?.name, last?.data["token"]], ["acquired", place + 3]);
      assert.deepEqual(commands.slice(before), ["release-lock", "confirm-claim"]);
    }
  }));

test("H92: a waiter whose lease or key is gone is told so", () =>
  withLock(async ({ post, send, stream, waiters }) => {
    const [revoked, deleted] = [post(`${LOCK}?wait=60s`, { lease: "2" }), await stream("3")];
    await waiters(2);
    await send("DELETE", "/api/leases/2");
    await send("DELETE", "/api/kv/jobs/3");
    assert.equal(outcomeOf(await revoked), "404 unknown_lease");
    assert.match(await deleted.text(), /event: error\n.*"lock_lost"/);
  }));

test("H93: a waiter that has gone leaves the queue, unless it has asked again", () =>
  withLock(async ({ commands, get, send, stream }) => {
    const [gone, broken, again] = [await stream("2"), await stream("3"), await stream("3")];
    await Promise.all([gone.body?.cancel(), broken.body?.cancel()]);
    await eventually("two withdrawals", () => commands.length === 5);
    assert.equal((await get(LOCK)).json()["waiters"], 1);
    await send("DELETE", "/api/leases/1");
    assert.match(await again.text(), /event: acquired\n.*"token":4/);
  }));

test("H93: a waiter keeps its place if its node could not renew its lease, or stops", () =>
  withLock(async ({ commands, server, service, stream, url }) => {
    const socket = new SocketClient(url);
    await socket.opened;
    socket.send({ kind: "acquire", id: "a", name: "jobs", lease: "50" });
    await socket.heard({ kind: "queued" }, 2);
    const stopped = await stream("2");
    let failures = 0;
    service.renewLease = () => Promise.reject(new CaucusError("no_leader", `${++failures}`));
    await eventually("failed renewals", () => failures >= 3);
    socket.send({ kind: "cancel", id: "a" });
    await socket.heard({ kind: "canceled" });
    await server.close();
    assert.match(await stopped.text(), /event: error\n.*"unavailable"/);
    assert.deepEqual(commands, ["acquire-lock", "acquire-lock"]);
  }));

test("a WebSocket waits for locks, and leaves a queue when it cancels", () =>
  withLock(async ({ send, url, waiters }) => {
    const socket = new SocketClient(url);
    await socket.opened;
    const acquire = (id: string): object => ({ kind: "acquire", id, name: "jobs", lease: id });
    socket.send(acquire("2"), acquire("3"), acquire("99"), { ...acquire("4"), cluster: "other" });
    await socket.heard({ kind: "error", id: "99", code: "not_found" });
    await socket.heard({ kind: "error", id: "4", code: "wrong_cluster" });
    await socket.heard({ kind: "queued" }, 2);
    socket.send({ kind: "cancel", id: "2" });
    await waiters(1);
    await send("DELETE", "/api/leases/1");
    await socket.heard({ kind: "acquired", id: "3", key: "jobs/3", token: 4 });
  }));

test("an observer is told what the leader proclaims, and that nobody leads", () =>
  withLock(async ({ get, send }) => {
    const path = "/api/elections/jobs";
    const proclaim = (token: number): Promise<Reply> =>
      send(
        "PUT",
        `${path}?token=${token}`,
        { "content-type": "application/json" },
        '{"value":"new"}',
      );
    const [first, second] = [
      get(`${path}?wait=60s&after_revision=2`),
      get(`${path}?wait=60s&after_revision=3`),
    ];
    assert.equal(outcomeOf(await proclaim(3)), "409 lock_lost");
    await proclaim(2);
    assert.match((await first).text, /"token":2,"value":"new"/);
    await send("DELETE", `${path}?lease=1&token=2`);
    assert.equal((await second).json()["holder"], null);
  }));

test("bad input is refused with the field and what is allowed", () =>
  withLock(async ({ commands, post }) => {
    for (const [path, body, detail] of [
      [LOCK, undefined, /lease is missing.*POST \/api\/leases/],
      [LOCK, { lease: 2 }, /lease must be a string/],
      [LOCK, { lease: "0" }, /lease must be a whole number from 1/],
      [LOCK, { lease: "2", value: "v".repeat(4_097) }, /value must have at most 4096 bytes/],
      [`${LOCK}?wait=1h`, { lease: "2" }, /wait must be a time from 1ms to 60s/],
      [LOCK + "s".repeat(1_021), { lease: "2" }, /name must have at most 1024 bytes, not 1025/],
    ] as const) {
      const reply = await post(path, body);
      assert.equal(reply.status, 400);
      assert.match(reply.text, detail);
    }
    assert.deepEqual(commands, []);
  }));

/** Lets a `cancel` overtake the write of its `acquire`. Resolves with the kind of the last answer. */
async function cancelEarly({ service, url }: Scene, name: string, lease: string): Promise<unknown> {
  const socket = new SocketClient(url);
  const { write } = service;
  service.write = (command) => socket.heard({ kind: "renewed" }).then(() => write(command));
  await socket.opened;
  socket.send({ kind: "acquire", id: "a", name, lease }, { kind: "cancel", id: "a" });
  socket.send({ kind: "renew", leases: [lease] });
  return (await socket.heard({ id: "a" }))[0]?.["kind"];
}

test("H92: a cancel that comes too late is answered with the lock", () =>
  withLock(async (scene) => assert.equal(await cancelEarly(scene, "free", "2"), "acquired")));

test("H93: a request that was given up and executed late leaves the one that replaced it alone", () =>
  withLock(async (scene) => {
    const waiting = await scene.stream("2");
    assert.equal(await cancelEarly(scene, "jobs", "2"), "canceled");
    await scene.send("DELETE", "/api/leases/1");
    assert.match(await waiting.text(), /event: acquired/);
  }));
