import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { createApi } from "./api.ts";
import { fakeBackups } from "./fake-backups.ts";
import { root, serveSecured } from "./secured-api.ts";

test("H180: a backup that fails cuts its connection after its last frame, and is not recorded", async (t) => {
  async function* failing(): AsyncGenerator<Uint8Array> {
    yield Buffer.from("why");
    throw new Error("why");
  }
  const backups = fakeBackups({ bytes: failing() });
  const { server } = await createApi({ backups });
  t.after(() => server.close());
  const { port } = await server.listen("127.0.0.1", 0);
  const reader = (await fetch(`http://127.0.0.1:${port}/api/backup`)).body?.getReader();
  assert.equal(Buffer.from((await reader?.read())?.value ?? []).toString(), "why");
  await assert.rejects(async () => reader?.read(), /terminated/);
  assert.equal(backups.status().downloadedAtMs, 0);
});

test("H180: a backup is made no faster than it is read, and closed when its client goes", async (t) => {
  let megabytes = 0;
  async function* large(): AsyncGenerator<Uint8Array> {
    while (++megabytes < 200) yield Buffer.alloc(1e6);
  }
  const close = t.mock.fn();
  const { server } = await createApi({ backups: fakeBackups({ bytes: large(), close }) });
  t.after(() => server.close());
  const url = `http://127.0.0.1:${(await server.listen("127.0.0.1", 0)).port}/api/backup`;
  const { body } = await fetch(url);
  for (const query of ["consistency=any", "timeout_ms=0", "revision=1"]) {
    assert.equal((await fetch(`${url}?${query}`)).status, 400);
  }
  await body?.cancel();
  await eventually("it is closed", () => close.mock.callCount() > 0);
  assert.ok(megabytes < 50, `${megabytes} MB`);
});

test("H179: a download counts when it is sent, or with record=false when it is confirmed", async (t) => {
  const backups = fakeBackups();
  const { server } = await createApi({ backups });
  t.after(() => server.close());
  const url = `http://127.0.0.1:${(await server.listen("127.0.0.1", 0)).port}/api/backup`;
  const headers = { "content-type": "application/json" };
  const confirm = (age_ms: number): Promise<Response> =>
    fetch(`${url}/confirm`, { method: "POST", headers, body: JSON.stringify({ age_ms }) });
  assert.equal(await (await fetch(`${url}?record=false`)).text(), "all");
  assert.equal((await fetch(`${url}?record=true&consistency=local`)).status, 400);
  assert.equal((await confirm(-1)).status, 400);
  assert.equal(backups.status().downloadedAtMs, 0);
  assert.deepEqual(await (await confirm(2_000)).json(), { downloaded_at_ms: 3_000 });
  assert.equal(backups.status().downloadedAtMs, 3_000);
  await (await fetch(url)).text();
  assert.equal(backups.status().downloadedAtMs, 1);
});

test("a backup ends when its token is revoked", async (t) => {
  const close = t.mock.fn();
  async function* untilClosed(): AsyncGenerator<Uint8Array> {
    await api.json(root, `DELETE /api/auth/tokens/${user.id}`);
    await eventually("it is closed", () => close.mock.callCount() > 0);
    yield Buffer.from(String(close.mock.calls[0]?.arguments));
  }
  const api = await serveSecured(t, { backups: fakeBackups({ bytes: untilClosed(), close }) });
  const user = await api.user("cron", { rights: ["backup"] });
  assert.match((await api.ask(user, "GET /api/backup")).text, /has been revoked/);
});

test("H250: Consul's snapshot is cut and closed if it fails, and can't be restored", async (t) => {
  async function* failing(): AsyncGenerator<Uint8Array> {
    yield Buffer.alloc(1e6);
    throw new Error("why");
  }
  const close = t.mock.fn();
  const backups = fakeBackups({ bytes: failing(), close });
  const { server } = await createApi({ backups });
  t.after(() => server.close());
  const url = `http://127.0.0.1:${(await server.listen("127.0.0.1", 0)).port}/v1/snapshot`;
  for (const method of ["HEAD", "PUT"]) assert.equal((await fetch(url, { method })).status, 501);
  await assert.rejects((await fetch(url)).arrayBuffer(), /terminated/);
  await eventually("it is closed", () => close.mock.callCount() > 0);
  assert.equal(backups.status().downloadedAtMs, 0);
});
