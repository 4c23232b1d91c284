import assert from "node:assert/strict";
import { test } from "node:test";
import { passwordsIn } from "./password-lines.ts";

const KNOWN = new Set(["user:system", "user:system:master", "user:a:b", "user:#ops", "token:x"]);
const read = (text: string) =>
  passwordsIn(text, KNOWN).map(({ password, user }) => [user, password]);

test("a name ends at the one colon that makes it a user, or with its quotes", () => {
  assert.deepEqual(read('# note: none\r\na:b:c:d\n\n"system":master:1\n"system:master":2\n#ops:'), [
    ["user:a:b", "c:d"],
    ["user:system", "master:1"],
    ["user:system:master", "2"],
    ["user:#ops", ""],
  ]);
});

test("a line that is ambiguous, repeated or for nobody changes nothing, and is not quoted", () => {
  for (const [text, problem] of [
    ["system:first\nsystem:master:hidden", /line 2 could mean two users/],
    ["system:hidden\nsystem:hidden", /line 2 names user:system, like line 1/],
    ["x:hidden", /line 1 names no user/],
    ["hidden", /line 1 must be NAME:PASSWORD/],
    ["# hidden", /has no line/],
  ] as const) {
    assert.throws(
      () => read(text),
      ({ message }: Error) => problem.test(message) && !message.includes("hidden"),
    );
  }
});
