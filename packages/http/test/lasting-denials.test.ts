/** Access that was taken away comes back only by an explicit word. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { certificateFor } from "@caucus/security/testing";
import { nobody, root, secret, serveSecured } from "./secured-api.ts";

const READ = "GET /api/read/a";
const ON_ALL = { grants: [{ allow: ["read"], prefix: "" }] };

test("a disabled user stays out, whatever is set, deleted or created under its name", async (t) => {
  const api = await serveSecured(t);
  const bob = await api.user("bob", ON_ALL);
  const BOB = "/api/auth/users/token:bob";
  await api.json(root, `PUT ${BOB}`, { is_disabled: true });
  for (const [line, body] of [
    [`PUT ${BOB}`, { roles: ["monitor"] }],
    [`DELETE ${BOB}`],
    [`PUT ${BOB}`, {}],
  ] as const) {
    assert.equal((await api.json(root, line, body))["is_disabled"], true);
    assert.equal((await api.ask(bob, READ)).status, 401, line);
  }
  assert.equal((await api.ask(await api.user("bob", ON_ALL), READ)).status, 401);
  await api.json(root, `PUT ${BOB}`, { is_disabled: false });
  await api.json(bob, READ);
  assert.equal((await api.json(root, `DELETE ${BOB}`))["is_disabled"], false);
  assert.equal((await api.ask(root, `DELETE ${BOB}`)).status, 404);
});

test("K145: a certificate stays out under each of its names, with and without etcd's rules", async (t) => {
  const api = await serveSecured(t);
  const uri = "spiffe://example/app";
  const app = { ...nobody, ...(await certificateFor(secret, "app", { names: ["app", uri] })) };
  const set = (name: string, body: object) =>
    api.ask(root, `PUT /api/auth/users/${encodeURIComponent(name)}`, body);
  assert.equal((await api.json(app, "GET /api/auth/whoami"))["user"], `cert:${uri}`);
  for (const name of ["cert:app", "user:app", `cert:${uri}`]) {
    for (const is_disabled of [true, false]) {
      assert.equal((await set(name, { is_disabled })).status, 200);
      for (const etcd_users of [true, false]) {
        await api.json(root, "PUT /api/auth/settings", { etcd_users });
        const { status } = await api.ask(app, "GET /api/auth/whoami");
        assert.equal(status, is_disabled ? 401 : 200, `${name}, etcd's rules: ${etcd_users}`);
      }
    }
  }
  await api.json(root, "PUT /api/auth/settings", { etcd_users: true });
  const { status, text } = await set("cert:app", { roles: ["reader"] });
  assert.equal(status, 409);
  assert.match(text, /no effect.*user:COMMON-NAME/);
});

test("K145: a new role does not reach those who had a deleted one of its name", async (t) => {
  const api = await serveSecured(t);
  const token = await api.user("team", ON_ALL);
  const app = { ...nobody, ...(await certificateFor(secret, "app")) };
  await api.json(root, "PUT /api/auth/users/cert:app", { roles: ["team", "monitor"] });
  await api.json(root, "DELETE /api/auth/roles/team");
  await api.json(root, "PUT /api/auth/roles/team", ON_ALL);
  for (const who of [token, app]) assert.equal((await api.ask(who, READ)).status, 403);
  assert.deepEqual((await api.json(app, "GET /api/auth/whoami"))["roles"], ["monitor"]);
});
