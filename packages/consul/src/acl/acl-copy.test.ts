import assert from "node:assert/strict";
import { test } from "node:test";
import { AclCopy } from "./acl-copy.ts";

test("an import names the fields and words that have no effect", async () => {
  const policy = { ID: "p", Name: "p", Rules: 'keys "a" { policy = "read" }', Hash: "x", Newer: 1 };
  assert.deepEqual(await new AclCopy("dc1", 0).add("policy", policy), [
    'the field "Newer" has no effect',
    '"keys" has no effect',
  ]);
});

test("an import leaves behind every token and login that would lack a refused policy", async () => {
  const copy = new AclCopy("dc1", 0);
  const Rules = 'acl = "write" acl = "read" key "a" { policy = "deny" }';
  await assert.rejects(copy.add("policy", { ID: "p", Name: "shut", Rules }), /one value/);
  await assert.rejects(
    copy.add("role", { ID: "r", Name: "team-a", Policies: [{ ID: "p" }] }),
    /No such ACL policy/,
  );
  await assert.rejects(copy.add("token", { Roles: [{ ID: "r" }] }), /No such ACL role/);
  const Config = { JWKSURL: "http://127.0.0.1/", ClaimMappings: { team: "team" } };
  const bind = async (AuthMethod: string, BindType: string, BindName: string, Selector = "") => {
    await copy.add("method", { Name: AuthMethod, Type: "jwt", Config });
    await copy.add("rule", {
      ID: `${AuthMethod}1`,
      AuthMethod,
      BindType: "service",
      BindName: "web",
    });
    await copy.add("rule", { ID: `${AuthMethod}2`, AuthMethod, BindType, BindName, Selector });
  };
  await assert.rejects(bind("a", "policy", "Shut"), /"shut".*method "a" is left behind/);
  await assert.rejects(bind("b", "role", `team-$\{value.team}`), /"team-a".*method "b"/);
  await assert.rejects(bind("c", "role", "other", "("), /method "c"/);
  await bind("d", "role", `job-$\{value.team}`);
  assert.deepEqual(
    copy.records.map(({ name }) => name),
    ["method/d", "rule/d1", "rule/d2", "bootstrap/done"],
  );
});

test("an import keeps the Name of a token, and the format of such names", async () => {
  const copy = new AclCopy("dc1", 0);
  const Config = { JWKSURL: "http://127.0.0.1/" };
  const method = { Name: "jobs", Type: "jwt", Config, TokenNameFormat: "job" };
  assert.deepEqual(await copy.add("method", method), []);
  assert.deepEqual(await copy.add("token", { Name: "job-1", AuthMethod: "jobs" }), []);
  assert.match(`${copy.records.map(({ document }) => document)}`, /:"job".*"Name":"job-1"/);
});
