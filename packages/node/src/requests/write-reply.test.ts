import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { CaucusError } from "@caucus/base";
import type { ForwardedReply } from "@caucus/rpc";
import { attemptOf, decodeReply } from "./write-reply.ts";

describe("the words of a failed write", () => {
  const refusals = [
    "late",
    "handing-over",
    "superseded",
    "stopping",
    "unreachable",
    "not-understood",
    "other",
  ];
  const doubts = ["not-committed", "not-applied", "skipped", "stopped"];
  const lost = ["no-answer", "connection-lost", "other"];
  const replies = [
    { kind: "not-leader" },
    { kind: "overloaded", limit: "64 proposals" },
    { kind: "overloaded", limit: "" },
    ...refusals.map((reason) => ({ kind: "refused", reason })),
    ...[...doubts, ...lost].map((reason) => ({ kind: "unknown", reason })),
  ] as ForwardedReply[];

  it("N52: each says who and why, in a sentence of its own", () => {
    const sentences = replies.map((reply) => {
      const attempt = attemptOf(decodeReply(reply), 7);
      assert.ok("error" in attempt);
      return attempt.error.message;
    });
    assert.equal(new Set(sentences).size, replies.length);
    for (const sentence of sentences) assert.match(sentence, /^[a-z].*[a-z]$/);
  });

  it("H1: a command that the state refuses was not applied, and says why", () => {
    for (const [reason, code] of [
      ["invalid", "invalid_argument"],
      ["too-many-keys", "invalid_argument"],
      ["session-expired", "session_expired"],
      ["state-level", "conflict"],
      ["session-limit", "overloaded"],
    ] as const) {
      const result = { kind: "refused", reason, message: `because ${reason}` } as const;
      const attempt = attemptOf({ kind: "applied", index: 1, term: 1, result }, undefined);
      assert.ok(attempt.kind === "failed");
      const { error } = attempt;
      assert.deepEqual([error.code, error.outcome], [code, "not_applied"]);
      assert.equal(error.message, `because ${reason}`);
    }
  });

  it("the refusal of a write that may be a repetition leaves open what the first one did", () => {
    const errorOf = (reason: "session-expired" | "sequence-gone"): CaucusError => {
      const result = { kind: "refused", reason, message: "gone; nothing was executed" } as const;
      const attempt = attemptOf({ kind: "applied", index: 1, term: 1, result }, undefined);
      assert.ok(attempt.kind === "failed");
      return attempt.error;
    };
    assert.match(errorOf("session-expired").message, /^gone; this .* may have been executed$/);
    assert.equal(errorOf("sequence-gone").outcome, "unknown");
  });
});
