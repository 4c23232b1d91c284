import assert from "node:assert/strict";
import type { Socket } from "node:net";
import { test } from "node:test";
import { createToken } from "@caucus/security";
import { credentialOf } from "./credentials.ts";

test("no request inherits the token of an earlier one on its connection", () => {
  const show = (socket: object, bearer: string | undefined) =>
    credentialOf({ bearer, socket: socket as Socket }, undefined);
  const { hash, id, text } = createToken();
  const altered = [...text].map((letter, at) =>
    [...text].with(at, letter === "a" ? "b" : "a").join(""),
  );
  const shared = {};
  for (const next of [
    undefined,
    text,
    `${text}a`,
    text.slice(0, -1),
    createToken().text,
    ...altered,
  ]) {
    assert.deepEqual(show(shared, text), { principal: { kind: "token", id }, tokenHash: hash });
    assert.deepEqual(show(shared, next), show({}, next));
  }
});
