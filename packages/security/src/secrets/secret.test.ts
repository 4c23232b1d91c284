import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { encodeCheckedText } from "./checked-text.ts";
import { createSecret, formatKeyId, parseSecret } from "./secret.ts";
import { parseSecretRing } from "./secret-ring.ts";

/** The bytes 0 to 31. */
const LINE = "caucus-secret-1-AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh_zvi3r";

test("the derived keys are those that Python computes from docs/wire/secrets.md", () => {
  const secret = parseSecret(LINE, "it");
  assert.ok(secret.kind === "cluster");
  assert.equal(
    secret.authorityPrivateKey().export({ format: "jwk" }).d,
    "sigtN1eADGhEqVbvg2U32tSX5d6F6xQzoZlasTocXRw",
  );
  for (const each of [secret, parseSecret(secret.agent.reveal(), "it")]) {
    assert.equal(formatKeyId(each.keyId), "dffe4f8e");
    assert.equal(
      Buffer.from(each.gossipKey()).toString("hex"),
      "2ee8a9fc3412daf07ce3261863673971ec4cbc9dcf18f475501a0cb09f44cc55",
    );
    assert.ok(each.authorityPublicKey.equals(secret.authorityPublicKey));
  }
});

test("a typo at any place is called a typo", () => {
  for (let at = "caucus-secret-1-".length; at < LINE.length; at++) {
    const typo = LINE.slice(0, at) + (LINE[at] === "x" ? "y" : "x") + LINE.slice(at + 1);
    for (const text of [typo, LINE.slice(0, at)]) {
      assert.throws(() => parseSecret(text, "it"), /: it is mistyped or incomplete/);
    }
  }
});

test("a printed secret shows no key", () => {
  assert.doesNotMatch(inspect(createSecret(), { depth: 9 }), /caucus-|Buffer|Uint8Array|private/);
});

test("a ring keeps its order, and skips comments and repetitions", () => {
  const next = createSecret().reveal();
  const ring = parseSecretRing(`# since May\r\n${next}\r\n\n${LINE},${next}`, "F");
  assert.deepEqual(
    ring.map((secret) => secret.reveal()),
    [next, LINE],
  );
});

test("what is not a ring is refused without being quoted", () => {
  const cases = [
    ["", /1 to 4 secrets, not 0/],
    [Array.from({ length: 5 }, () => createSecret().reveal()).join(), /not 5/],
    ["hunter2", /passphrase/],
    [`${LINE} hunter2`, /secret 2 in F/],
    [`${LINE} ${createSecret().agent.reveal()}`, /not both/],
    [encodeCheckedText("caucus-secret-1-", Buffer.alloc(3)), /must be a line/],
    [encodeCheckedText("caucus-agent-1-", Buffer.alloc(65, 9)), /must be a line/],
    [encodeCheckedText("caucus-agent-1-", Buffer.alloc(3)), /must be a line/],
  ] as const;
  for (const [text, expected] of cases) {
    assert.throws(
      () => parseSecretRing(text, "F"),
      ({ message }: Error) => expected.test(message) && !/hunter2|caucus-/.test(message),
    );
  }
});
