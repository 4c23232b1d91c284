/** Transactions of a token of Consul on a real node, below and at the level at which apply restricts them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { startRegistryNode } from "./registry-node.ts";
import { bearer, nobody, root, serveSecured } from "./secured-api.ts";

const Rules = 'key_prefix "app/" { policy = "write" } key_prefix "app/x" { policy = "deny" }';

for (const level of [11, 12]) {
  test(`K144: at level ${level}, denied keys count for neither the status nor the size of a result`, async (t) => {
    await using member = await startRegistryNode({}, level);
    const { access, service } = member.node;
    const api = await serveSecured(t, { access, service });
    await api.json(root, "PUT /v1/acl/policy", { Name: "app", Rules });
    const { SecretID } = await api.json(root, "PUT /v1/acl/token", { Policies: [{ Name: "app" }] });
    for (const key of ["a", "x1", "x2", "x3", "x4", "z"])
      await api.json(root, `PUT /v1/kv/app/${key}`, key.repeat(key.length === 1 ? 1 : 600_000));
    const run = async (operations: string, who: object = bearer(String(SecretID))) => {
      const body = operations
        .split(", ")
        .map((each) => each.split(" "))
        .map(([Verb, Key]) => ({ KV: { Verb, Key } }));
      const { headers, status, text } = await api.ask(who, "PUT /v1/txn", body);
      const told = [...text.matchAll(/"(?:Key|What|OpIndex)":"?([^",]*)/g)].map(
        ([, value]) => value,
      );
      return [
        status,
        ...told,
        ...("x-consul-results-filtered-by-acls" in headers ? ["filtered"] : []),
      ].join(" ");
    };
    for (const key of ["app/x1", "app/x9"]) {
      for (const verb of ["get", "get-or-empty", "get-tree"]) {
        assert.equal(await run(`${verb} ${key}`, nobody), "200");
        assert.equal(await run(`${verb} ${key}, get app/a`), "200 app/a filtered");
      }
      assert.equal(await run(`get ${key}, set app/b`), "409 0 Permission denied");
      assert.match(await run(`get ${key}, get app/b`), /^409 1 key/);
    }
    assert.equal(await run("get-tree app/"), "200 app/a app/z filtered");
    assert.equal(await run("get-tree app/x, set app/a"), "200 app/a filtered");
    assert.equal(
      await run("set app/b, get-tree app/"),
      level < 12
        ? "409 1 Permission denied: below state level 12"
        : "200 app/b app/a app/b app/z filtered",
    );
  });
}
