/**
 * What the leader shows just after a follower has acknowledged a write that the leader does not yet know to be
 * committed. Virtual time stands still between the two calls, so the leader trails however fast this machine is.
 */
import assert from "node:assert/strict";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { createToken } from "@caucus/security";
import type { NodeProcess } from "../src/nodes/node-process.ts";
import { ask, type Door, ONE_WAY_MS, open, ServedCluster } from "./served-cluster.ts";

/** In base64. */
const KEY = "a2V5";
const PUT = { key: KEY, value: KEY };

interface Doors {
  readonly leader: Door;
  readonly follower: Door;
}

async function doorsOf(cluster: ServedCluster): Promise<Doors> {
  await cluster.start();
  const leader = await cluster.serve(cluster.members[0] as NodeProcess);
  const follower = await cluster.serve(cluster.members[1] as NodeProcess);
  return { leader, follower };
}

test("N345: the leader's status and new watches trail a follower's write, but not after a linearizable read", async (t) => {
  await using cluster = new ServedCluster({ voters: 3 });
  const { follower, leader } = await doorsOf(cluster);
  const revisionOf = async (door: Door, line: string, json: unknown): Promise<number> =>
    Number(JSON.parse(await cluster.until(ask(door, line, json))).header.revision);
  const status = (door: Door): Promise<number> =>
    revisionOf(door, "POST /v3/maintenance/status", {});
  const range = (serializable: boolean): Promise<number> =>
    revisionOf(leader, "POST /v3/kv/range", { key: KEY, serializable });
  const put = async (): Promise<number> => {
    await cluster.pass(4 * ONE_WAY_MS);
    return await revisionOf(follower, "POST /v3/kv/put", PUT);
  };
  /** Opens a watch, writes once more, and returns the revision of the first event. */
  const firstEvent = async (door: Door, start: number = 0): Promise<number> => {
    const request = { create_request: { key: KEY, start_revision: start } };
    const stream = await cluster.until(open(door, "POST /v3/watch", request));
    const first = new Promise<number>((resolve) =>
      stream.on("data", (chunk: Buffer) => {
        const found = /"mod_revision":"(\d+)"/.exec(String(chunk));
        if (found !== null) resolve(Number(found[1]));
      }),
    );
    await put();
    return await cluster.until(first);
  };
  await put();

  await t.test("they trail until the follower's acknowledgement arrives", async () => {
    const written = await put();
    assert.deepEqual([await status(leader), await range(true)], [written - 1, written - 1]);
    await cluster.pass(ONE_WAY_MS + 5);
    assert.equal(await status(leader), written);
    const earlier = await put();
    assert.equal(await firstEvent(leader), earlier);
  });

  await t.test("the member that has answered the write does not trail", async () => {
    const written = await put();
    assert.equal(await status(follower), written);
    assert.equal(await firstEvent(follower), written + 1);
  });

  await t.test("nor does a linearizable read, or what follows it there", async () => {
    const written = await put();
    assert.deepEqual([await range(false), await status(leader)], [written, written]);
    assert.equal(await firstEvent(leader), written + 1);
  });

  await t.test("a watch from the next revision is not told the write", async () => {
    const written = await put();
    assert.equal(await firstEvent(leader, written + 1), written + 1);
  });
});

test("N345: a token that a follower has revoked still reads locally and renews at the leader, but no more", async () => {
  await using cluster = new ServedCluster({ voters: 3, hasSecret: true });
  const { follower, leader } = await doorsOf(cluster);
  const admin = { ...follower, token: await cluster.addToken("admin") };
  await cluster.until(ask(admin, "PUT /api/kv/key", 1));
  let leases = 0;
  /** A client of the leader with a lease, whose token has just been revoked. */
  const revoked = async (): Promise<Door> => {
    const token = createToken();
    const door = { ...leader, token: await cluster.addToken("writer", token) };
    await cluster.until(ask(door, "POST /api/leases", { id: String(++leases), ttl_ms: 600_000 }));
    await cluster.until(ask(door, "GET /api/kv/key"));
    await cluster.pass(4 * ONE_WAY_MS);
    await cluster.until(ask(admin, `DELETE /api/auth/tokens/${token.id}`));
    return door;
  };
  const statusOf = async (
    door: Door,
    line: string,
    json?: unknown,
  ): Promise<number | undefined> => {
    const response = await cluster.until(open(door, line, json));
    // Otherwise the next call may need a new connection, and virtual time runs on during its handshake.
    await cluster.until(text(response));
    return response.statusCode;
  };
  const read = (door: Door): Promise<number | undefined> =>
    statusOf(door, "GET /api/kv/key?consistency=local");
  const renew = (door: Door): Promise<number | undefined> =>
    statusOf(door, `POST /api/leases/${leases}/keep-alive`);

  const door = await revoked();
  assert.deepEqual([await read(door), await renew(door)], [200, 200]);
  await cluster.pass(ONE_WAY_MS);
  assert.deepEqual([await read(door), await renew(door)], [401, 401]);

  assert.equal(await statusOf(await revoked(), "GET /api/kv/key"), 401);
  assert.equal(await statusOf(await revoked(), "PUT /api/kv/key", 2), 401);
  assert.equal(await renew({ ...(await revoked()), ...follower }), 401);
});
