import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { POLICY_BYTES_MAX, readPolicy } from "./policy-rules.ts";

const lines = (text: string) =>
  readPolicy(text).rules.map(
    ({ isPrefix, level, name, resource }) => `${level} ${resource} ${name}${isPrefix ? "*" : ""}`,
  );

test("a policy is read in each form of HCL and JSON", () => {
  for (const text of [
    'key_prefix "a/" { policy = "read" }\nkey_prefix "a/b" { policy = "deny" }',
    '\ufeff# one\r\nkey_prefix "a/" {\r\n  policy = "READ" // two\r\n}\r\n/* three */ KEY_PREFIX "a\\u002fb" { "policy" = "deny", }',
    'key_prefix { "a/" { policy = "list" } "a/b" = { policy = "deny" } }',
    '{"key_prefix": {"a/": {"policy": "read"}, "a\\/b": {"policy": "deny"}}, "operator": ""}',
    '{"key_prefix": [{"a/": [{"policy": "read"}]}, {"a/b": [{"policy": "deny"}]}]}',
    '{"key_prefix": {"a/": {"policy": "read"}}, "key_prefix": {"a/b": {"policy": "deny"}}}',
  ])
    assert.deepEqual(lines(text), ["read key a/*", "deny key a/b*"], text);
});

test("a rule that can't be followed allows less, and is reported", () => {
  const text = `mesh = "write" service "web" { policy = "write" intentions = "read" }
    key "k" { policy = "write" sentinel { code = <<-END
      main = rule { true }
      END
    } }
    namespace_prefix "" { key "open" { policy = "write" } key "shut" { policy = "deny" } }`;
  assert.deepEqual(lines(text), ["write service web", "read key k", "deny key shut"]);
  assert.match(
    readPolicy(text).warnings.join(),
    /"mesh" has no.*"intentions" has no.*Sentinel.*namespace_prefix/,
  );
});

test("a bad, deep or large policy is refused with its cause", () => {
  for (const [text, message] of [
    ['key "a" { policy = "admin" }', /read, list, write or deny, not "admin"/],
    ['node "a" { policy = "list" }', /must be read, write or deny/],
    ['key "a" {}', /must have one policy/],
    ['key "a" { policy = "deny" policy = "write" }', /must have one policy/],
    ['key = "read"', /must have the form/],
    ['key "a" {\n policy = read }', /line 2 .*double quotes/],
    ['key "a" { policy = "read"', /expected a name or }/],
    [`a = ${"[".repeat(100_000)}`, /16 levels/],
    [`a ${'"b" '.repeat(100_000)}`, /16 levels/],
    ['key "a" {policy="read"}'.repeat(10_001), /at most 10000 rules/],
    [" ".repeat(POLICY_BYTES_MAX + 1), /at most 524288 bytes/],
  ] as const)
    assert.throws(() => readPolicy(text), { code: "invalid_argument", message });
});

test("any text is read or refused", () => {
  const piece = fc.constantFrom(
    ...'key|acl| |\n|"|\\|\\U0011|{|}|[|]|=|:|,|policy|"read"|<<A\n|A|/*|*/|#|-|0x|1e'.split("|"),
  );
  fc.assert(
    fc.property(fc.array(piece, { maxLength: 30 }), (pieces) => {
      try {
        readPolicy(pieces.join(""));
      } catch (thrown) {
        assert.equal(Object(thrown).code, "invalid_argument");
      }
    }),
    { numRuns: 5_000 },
  );
});
