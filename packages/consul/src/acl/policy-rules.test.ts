import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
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
    ['acl = "write" ACL = "read"', /acl must have one value/],
    ['{"operator": "write", "operator": ""}', /operator must have one value/],
    ['acl = "Read"', /must be in lower case/],
    ['key "a" { policy = "WRITE" }', /must be in lower case/],
    ['{"operator": "read" "acl": "write"}', /expected , or }/],
    ['{"operator": "read" /* */, "acl": "write"}', /expected , or }/],
    ['{acl: "write"}', /a name in double quotes/],
    ['{"acl" = "write"}', /expected :/],
    ['{"key": {"app/secret": null}}', /must have the form/],
    ['{"key": {"app/secret": []}}', /must have the form/],
    ['key_prefx "a" { policy = "deny" }', /"key_prefx" is unknown/],
    ['key "a" { policy = "write" key "b" { policy = "deny" } }', /"key" is unknown/],
    ['key "\\xe9" { policy = "deny" }', /UTF-8/],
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

const RULES = fc.array(
  fc.tuple(
    fc.constantFrom("key", "key_prefix", "service", "node_prefix"),
    fc.constantFrom("", "a", "a/b", "é"),
    fc.constantFrom("read", "write", "deny"),
  ),
  { minLength: 1, maxLength: 5 },
);
/** It has nothing that begins a comment, which would remove a rule on purpose. */
const DAMAGE = fc.constantFrom(
  "",
  ...'x| |\n|"|\\|\\U0011|{|}|[|]|=|:|,|<<A\n|-|0x|null'.split("|"),
);

test("a random policy gives its rules, and a damaged one is refused or keeps the level of each", async () => {
  const counts = { read: 0, refused: 0 };
  await fc.assert(
    fc.property(
      RULES,
      fc.boolean(),
      fc.noBias(fc.nat()),
      fc.nat(2),
      DAMAGE,
      (rules, isJson, position, lost, added) => {
        const text = isJson
          ? `{${rules.map(([word, name, level]) => `"${word}": {"${name}": {"policy": "${level}"}}`)}}`
          : rules
              .map(([word, name, level]) => `${word} "${name}" { policy = "${level}" }`)
              .join("\n");
        assert.deepEqual(
          lines(text),
          rules.map(([word, name, level]) =>
            `${level} ${word} ${name}`.replace(/_prefix(.*)/, "$1*"),
          ),
        );
        const at = position % text.length;
        try {
          const damaged = readPolicy(text.slice(0, at) + added + text.slice(at + lost));
          assert.deepEqual(
            damaged.rules.map(({ level }) => level),
            rules.map(([, , level]) => level),
          );
          counts.read++;
        } catch (thrown) {
          if (Object(thrown).code !== "invalid_argument") throw thrown;
          counts.refused++;
        }
      },
    ),
    { numRuns: 3_000 },
  );
  assert.ok(counts.read > 100 && counts.refused > 100, JSON.stringify(counts));
});
