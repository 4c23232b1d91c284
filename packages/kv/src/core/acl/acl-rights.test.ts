import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { ACL_LEVELS, type AclRule } from "../../model/consul-acl.ts";
import { aclAllows, aclRightsOf } from "./acl-rights.ts";

const namesOf = (...letters: string[]) =>
  fc.array(fc.constantFrom(...letters), { maxLength: 3 }).map((each) => each.join(""));

/** Consul's way: the exact rule, or else the longest prefix; of equal rules, deny before write before read. */
function plainly(rules: readonly AclRule[], name: string, access: string): boolean {
  const weight = (rule: AclRule) =>
    (rule.isPrefix ? rule.name.length : 99) * 3 + ACL_LEVELS.indexOf(rule.level);
  const [best] = rules
    .filter((rule) => (rule.isPrefix ? name.startsWith(rule.name) : name === rule.name))
    .sort((a, b) => weight(b) - weight(a));
  return best?.level === "write" || best?.level === access;
}

async function forAll(
  resource: "key" | "service",
  names: fc.Arbitrary<string>,
  check: (ours: boolean, theirs: boolean) => void,
) {
  const rule = fc.record({
    resource: fc.constant(resource),
    name: names,
    isPrefix: fc.boolean(),
    level: fc.constantFrom(...ACL_LEVELS),
  });
  await fc.assert(
    fc.property(fc.array(rule), names, fc.constantFrom("read", "write"), (rules, name, access) =>
      check(
        aclAllows(aclRightsOf("", rules), { resource, access, name }),
        plainly(rules, name, access),
      ),
    ),
    { numRuns: 3_000 },
  );
}

test("K142: the ranges of merged rules allow exactly what Consul's search for a rule does", async () => {
  await forAll("key", namesOf("a", "b", "A", "\0", "é"), assert.equal);
  await forAll("service", namesOf("a", "b"), assert.equal);
});

test("K142: with capitals, a service is allowed only if Consul allows it, and no spelling of it is denied", async () => {
  await forAll("service", namesOf("a", "A", "b"), (ours, theirs) => assert.ok(theirs || !ours));
  const rights = aclRightsOf("", [
    { resource: "service", name: "", isPrefix: true, level: "write" },
    { resource: "service", name: "Secret", isPrefix: false, level: "deny" },
  ]);
  const may = (name: string) => aclAllows(rights, { resource: "service", access: "write", name });
  assert.deepEqual(["Secret", "SECRET", "secret", "Other"].map(may), [false, false, false, true]);
});
