/** Transactions of a token of Consul on a real node, below and at the level at which apply restricts them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { KeyValues } from "@caucus/node";
import { startRegistryNode } from "./registry-node.ts";
import { bearer, nobody, root, serveSecured } from "./secured-api.ts";

type ConsulReads = KeyValues["consul"];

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

test("N362: a tree of many pages has the entries of its list, also if it is pretty", async (t) => {
  const api = await serveSecured(t);
  for (let at = 0; at < 30; at++)
    await api.json(root, `PUT /v1/kv/app/${at}?flags=${2n ** 64n - 1n}`, "v".repeat(10_000));
  const body = ["none/", "app/", "none/"].map((Key) => ({ KV: { Verb: "get-tree", Key } }));
  const entries = (await api.ask(root, "GET /v1/kv/app/?recurse")).text.trim().slice(1, -1);
  const wanted = `{"Results":[{"KV":${entries.replaceAll("},{", '}},{"KV":{')}}],"Errors":null,`;
  for (const query of ["", "", "?pretty"]) {
    const { text } = await api.ask(root, `PUT /v1/txn${query}`, body);
    assert.equal(text.includes("\n    "), query !== "");
    assert.equal(text.replaceAll(/\s/g, "").slice(0, wanted.length), wanted);
  }
});

test("K144: a tree lacks the keys whose right is lost while it is read", async (t) => {
  const api = await serveSecured(t);
  const { ID } = await api.json(root, "PUT /v1/acl/policy", { Name: "app", Rules });
  const { SecretID } = await api.json(root, "PUT /v1/acl/token", { Policies: [{ Name: "app" }] });
  for (const key of ["a", "x", "z"]) await api.json(root, `PUT /v1/kv/app/${key}`, key);
  const reads = Object.getPrototypeOf(api.data.consul) as ConsulReads;
  const { transact } = reads;
  t.mock.method(reads, "transact").mock.mockImplementationOnce(async function (
    this: ConsulReads,
    ...asked
  ) {
    const result = await transact.apply(this, asked);
    const narrower = { Name: "app", Rules: `${Rules} key "app/z" { policy = "deny" }` };
    await api.json(root, `PUT /v1/acl/policy/${ID}`, narrower);
    return result;
  });
  const body = [{ KV: { Verb: "get-tree", Key: "app/" } }];
  const { text } = await api.ask(bearer(String(SecretID)), "PUT /v1/txn", body);
  assert.deepEqual(text.match(/app\/\w/g), ["app/a"]);
});
