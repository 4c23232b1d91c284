import assert from "node:assert/strict";
import { test } from "node:test";
import { recordOf } from "./acl-kind.ts";
import type { AclStore } from "./acl-store.ts";
import { readPolicy } from "./policy-rules.ts";
import { mistakesIn } from "./stored-acls.ts";

test("stored policies are listed if they would be refused now, or have the rules of another datacenter", async () => {
  const { rules } = readPolicy('acl = "write"');
  const records = [
    { Name: "good", Rules: 'acl = "write"', Datacenters: ["dc1"] },
    { Name: "twice", Rules: 'acl = "write" acl = "read"' },
    { Name: "foreign", Rules: 'acl = "write"', Datacenters: ["dc2"] },
  ].map((document) => recordOf("policy", { id: document.Name, rules, document }));
  const store: Partial<AclStore> = {
    datacenter: "dc1",
    byAlias: () => undefined,
    async *pages(type) {
      if (type === "policy") yield records;
    },
  };
  assert.deepEqual(
    (await mistakesIn(store as AclStore)).map(({ Name, Problem }) => `${Name}: ${Problem}`),
    [
      "twice: it would be refused now: acl must have one value, but is given twice",
      "foreign: its rights are not those that it would get now, in the datacenter dc1",
    ],
  );
});
