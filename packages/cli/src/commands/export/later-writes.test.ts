import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { startCluster } from "../../index.ts";
import { laterWritesOf } from "./later-writes.ts";

test("E18: the end of a lease is no write, but a deletion is", async () => {
  await using cluster = await startCluster({ size: 1, storage: "memory" });
  const { client } = cluster;
  const lease = await client.lease({ ttlMs: 60_000 });
  await client.write("kept", "1");
  const { revision } = await client.write("brief", "1", { lease });
  await lease.revoke();
  const laterWrites = laterWritesOf(client, "");
  assert.equal(await laterWrites(revision), undefined);
  await client.delete("kept");
  assert.deepEqual((await laterWrites(revision))?.keys, ["kept"]);

  await client.compact((await client.write("first", "1")).revision);
  await client.write("last", "1");
  assert.equal((await laterWrites(revision))?.keys.at(-1), "last");
});

test("E18: the end of a Consul session is no write either", async () => {
  await using cluster = await startCluster({ size: 1, storage: "memory" });
  const put = (path: string, body: object) =>
    fetch(`${cluster.endpoints[0]}/v1/${path}`, { method: "PUT", body: JSON.stringify(body) });
  const sessions: string[] = [];
  for (const Behavior of ["release", "delete"]) {
    const create = async () => JSON.parse(await (await put("session/create", { Behavior })).text());
    const { ID } = await eventually("a session", create);
    await put(`kv/${Behavior}?acquire=${ID}`, {});
    sessions.push(ID);
  }
  const { revision } = await cluster.client.write("last", "1");
  for (const id of sessions) await put(`session/destroy/${id}`, {});
  assert.equal(await cluster.client.get("delete"), undefined);
  assert.equal(await laterWritesOf(cluster.client, "")(revision), undefined);
});
