import assert from "node:assert/strict";
import { test } from "node:test";
import { createApi } from "./api.ts";

const TTL = { ttl_ms: 5_000 };

test("H60: a lease is granted, renewed, shown with its keys, listed and revoked", async () => {
  const api = await createApi();
  const { id } = (await api.post("/api/leases", TTL)).json() as { id: string };
  const large = "18446744073709551615";
  const given = await api.post("/api/leases", { ...TTL, id: large });
  assert.deepEqual(given.json(), { id: large, ...TTL }, "no digit of an id is lost");
  for (const key of ["b", "a", "c"]) {
    await api.service.write({
      kind: "leased-put",
      ...{
        key: Buffer.from(key),
        value: Buffer.from("1"),
        lease: BigInt(id),
        ttlMs: undefined,
        conditions: [],
      },
    });
  }
  assert.deepEqual((await api.post(`/api/leases/${id}/keep-alive`)).json(), { id, ...TTL });
  const shown = await api.get(`/api/leases/${id}?limit=2`);
  const utf8 = { key_encoding: "utf-8" };
  const rest = { ...TTL, ...utf8, remaining_ms: 5_000, key_count: 3, revision: 4 };
  assert.deepEqual(shown.json(), { id, ...rest, keys: ["a", "b"], more: true });
  const next = await api.get(`/api/leases/${id}?limit=2&after=b`);
  assert.deepEqual(next.json(), { id, ...rest, keys: ["c"], more: false });

  const page = await api.get("/api/leases?limit=1");
  const leases = [{ id, ...TTL, key_count: 3 }];
  assert.deepEqual(page.json(), { leases, more: true, revision: 4 });
  const last = (await api.get(`/api/leases?after=${id}`)).json();
  assert.deepEqual(last["leases"], [{ id: large, ...TTL, key_count: 0 }]);

  const revoked = await api.send("DELETE", `/api/leases/${id}`);
  assert.deepEqual(revoked.json(), { deleted: 3, revision: 5 });
  assert.equal((await api.get("/api/read/a")).json()["value"], null);
});

test("a session of Consul is shown as a lease, whose end deletes no key that it releases", async () => {
  const api = await createApi();
  const [id, key] = ["00000000-0000-0007-8000-000000000000", Buffer.from("k")];
  const definition = {
    name: "db",
    address: "db",
    meta: [],
    gossipName: "",
    session: "",
    owner: "",
  };
  await api.service.write({ kind: "claim-node", definition, ifVersion: 0 });
  const told = { id, name: "vault", node: "db", behavior: "release", ttl: "15s" } as const;
  const session = { ...told, nodeChecks: [], serviceChecks: [], lockDelayNs: 90_000_000_000n };
  await api.service.write({ kind: "create-consul-session", session, ttlMs: 30_000 });
  const lock = { verb: "lock", key, value: key, flags: 0n, index: 0, session: id } as const;
  await api.service.write({ kind: "consul-txn", operations: [lock] });
  const { consul_session, keys } = (await api.get("/api/leases/7")).json();
  assert.deepEqual([consul_session, keys], [{ ...told, checks: [], lock_delay_ms: 60_000 }, ["k"]]);
  assert.equal((await api.send("DELETE", "/api/leases/7")).json()["deleted"], 0);
  assert.equal((await api.get("/api/read/k")).json()["value"], "k");
});

test("H60: keys that are not text are shown as base64, and can be continued from", async () => {
  const api = await createApi();
  await api.post("/api/leases", { ...TTL, id: "7" });
  for (const byte of [0x80, 0x81]) {
    await api.service.write({
      kind: "leased-put",
      ...{
        key: Buffer.of(byte),
        value: Buffer.from("1"),
        lease: 7n,
        ttlMs: undefined,
        conditions: [],
      },
    });
  }
  const first = (await api.get("/api/leases/7?limit=1")).json();
  assert.deepEqual([first["keys"], first["key_encoding"]], [["gA=="], "base64"]);
  const next = await api.get("/api/leases/7?after=gA==&after_encoding=base64");
  assert.deepEqual(next.json()["keys"], ["gQ=="]);
});

test("H60 H74: a lease that does not exist is not found, and an id in use is a conflict", async () => {
  const api = await createApi();
  for (const reply of [
    await api.post("/api/leases/7/keep-alive"),
    await api.get("/api/leases/7"),
    await api.send("DELETE", "/api/leases/7"),
  ]) {
    assert.equal(reply.status, 404);
    const { detail, reason } = reply.json();
    assert.deepEqual([reason, detail], ["unknown_lease", "lease 7 does not exist"]);
  }
  await api.post("/api/leases", { ...TTL, id: "7" });
  const taken = await api.post("/api/leases", { ...TTL, id: "7" });
  assert.deepEqual([taken.status, taken.json()["reason"]], [409, "lease_exists"]);
});

test("H61 H74: bad input is refused with what is allowed", async () => {
  const api = await createApi();
  const detailOf = async (reply: ReturnType<typeof api.get>): Promise<string> => {
    const { json, status } = await reply;
    assert.equal(status, 400);
    return json()["detail"] as string;
  };
  const ids = /id must be a whole number from 1 to 2\^64 - 1, not/;
  for (const id of ["0", "-1", "1.5", "0x1", "18446744073709551616", "1e3", "a"]) {
    assert.match(await detailOf(api.get(`/api/leases/${id}`)), ids);
    assert.match(await detailOf(api.post("/api/leases", { ...TTL, id })), ids);
  }
  for (const ttl_ms of [0, 999, 9_000_000_000_001]) {
    const detail = await detailOf(api.post("/api/leases", { ttl_ms }));
    assert.match(detail, /^ttl_ms must be an integer from 1000 to 9000000000000, not \d+/);
  }
  assert.match(await detailOf(api.post("/api/leases", { ttl_ms: "5s" })), /ttl_ms/);
  assert.match(await detailOf(api.get("/api/leases?limit=0")), /limit must be an integer/);
  const wrong = await api.send("PUT", "/api/leases/7");
  assert.deepEqual([wrong.status, wrong.headers["allow"]], [405, "DELETE, GET, HEAD"]);
});
