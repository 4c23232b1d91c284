import assert from "node:assert/strict";
import { test } from "node:test";
import { CaucusError } from "@caucus/base";
import * as fc from "fast-check";
import { compileFilter, type Shape } from "./compile-filter.ts";

const SHAPE: Shape = {
  Name: "",
  Port: 0,
  On: false,
  Tags: [""],
  Meta: { "*": "" },
  Checks: [{ Status: "" }],
  Lists: { "*": [""] },
};
const VALUE = {
  ...{ Name: 'web "1"', Port: 80, On: true, Tags: ["v1", "in"], Meta: { "a-b": "c", ver: "1.2" } },
  Checks: [{ Status: "passing" }, { Status: "critical" }],
  Lists: { a: ["y", "x"], b: ["x"] },
};

test("a filter holds as it does in Consul", async () => {
  const holding = [
    ...[
      "",
      "Port == 80",
      "Port!=81",
      'Port == "80"',
      "On == true",
      'Name == "web \\"1\\""',
      'Name == `web "1"`',
    ],
    ...[
      "v1 in Tags",
      '"in" in Tags',
      "v not in Tags",
      "Tags contains v1",
      "Tags not contains V1",
      "eb in Name",
    ],
    ...[
      "ver in Meta",
      'Meta["a-b"] == c',
      "Meta.ver == 1.2",
      "Meta.none != x",
      "Meta.none is empty",
    ],
    ...[
      "constructor not in Meta",
      "Meta.__proto__ is empty",
      "Meta is not empty",
      "Checks is not empty",
    ],
    ...[
      "Checks.Status == passing",
      "Checks.Status != passing",
      'Name matches "(?i)^WEB"',
      "Name not matches ^b",
    ],
    ...[
      "Port == 1 and Port == 2 or Port == 80",
      "not Port == 1 and not (On == false or Tags is empty)",
    ],
    "any Checks as c { c.Status == critical }",
    "not all Checks as c {c.Status == critical} and Port == 80",
    "all Tags as t { t == v1 or t matches `^i{1,2}n` }",
    'any Tags as at,t { at == 1 and t == "in" }',
    "not any Tags as at, t { at == 1 and t == v1 }",
    "any Meta as k { k == ver }",
    "any Meta as _, v { v == 1.2 }",
    "all Lists as _, list { any list as one { one == x } }",
    "all Lists.none as one { one == x } and not any Lists.none as one { one != x }",
    "all not in Tags and Name != any and Name != a,{b} and as not in Tags",
  ];
  for (const text of holding) {
    assert.equal((await compileFilter(text, SHAPE))(VALUE), true, text);
    if (text !== "")
      assert.equal((await compileFilter(`not (${text})`, SHAPE))(VALUE), false, text);
  }
});

test("a filter that is wrong or too large is refused with the cause", async () => {
  for (const [text, says] of [
    ["Bogus == 1", /unknown field "Bogus"; known there: Name, Port/],
    ["constructor == 1", /unknown field/],
    ["Name.length == 1", /unknown field "length"/],
    ["Port == x", /an integer/],
    ["Tags == v1", /can't apply ==/],
    ["Port matches 8", /can't apply matches/],
    ['Name == "open', /a value/],
    ["(Port == 1", /go on with \), not end/],
    ["any Port as p { p == 1 }", /can't apply any to "Port"/],
    ["any Tags as t { Port == 1 }", /unknown field "Port"; known there: .*t$/],
    ["any Tags as t, t { t == 1 }", /a new name/],
    ["any Tags as t { t == 1", /go on with }, not end/],
    ["Port == 1 Port", /its end/],
    ['Name matches "(a)\\\\1"', /syntax of RE2/],
    ['Name matches "a{1000}"', /at most 500 instructions/],
    [`${"not ".repeat(40)}Port == 1`, /32 levels/],
    [`${"Port == 1 or ".repeat(64)}Port == 1`, /64 comparisons/],
    ["(".repeat(30_000), /4096 characters/],
  ] as const) {
    await assert.rejects(
      compileFilter(text, SHAPE),
      { code: "invalid_argument", message: says },
      text,
    );
  }
});

test("a pattern that would make JavaScript's engine backtrack for ages ends", async () => {
  const holds = await compileFilter('Name matches "^(a+)+$"', SHAPE);
  assert.equal(holds({ Name: `${"a".repeat(5_000)}!` }), false);
});

test("any sequence of words is a filter that decides, or is refused", async () => {
  const words =
    'Name Port Tags Meta Meta.x Checks.Status . ( ) [ ] " "x" ` 1 == != ! in not is empty and or contains matches any all as { } ,';
  const texts = fc.array(fc.constantFrom(...words.split(" ")), { maxLength: 6 });
  await fc.assert(
    fc.property(texts, async (parts) => {
      const made = await compileFilter(parts.join(" "), SHAPE).catch((thrown: unknown) =>
        CaucusError.from(thrown),
      );
      if (made instanceof CaucusError) assert.equal(made.code, "invalid_argument");
      else assert.equal(typeof made(VALUE), "boolean");
    }),
    { numRuns: 2_000 },
  );
});
