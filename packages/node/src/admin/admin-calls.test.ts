import assert from "node:assert/strict";
import { test } from "node:test";
import { checkAdminInput, checkAdminMethod, checkAdminResult } from "./admin-calls.ts";
import { parseJson } from "./json-fields.ts";

test("N64: what an administrator can ask for is taken as it is", () => {
  const change = {
    voters: [1, 2],
    retainDropped: true,
    expectedConfigurationIndex: 7,
    force: false,
  };
  assert.deepEqual(checkAdminInput("change-membership", change), change);
  assert.deepEqual(checkAdminInput("transfer-leadership", {}), {});
  assert.deepEqual(checkAdminInput("set-membership-policy", { readmit: [3] }), { readmit: [3] });
});

test("N64: anything else is refused with the name of the field", () => {
  const cases = [
    [
      "change-membership",
      '{"voters":null}',
      /^voters of change-membership must be a list of .*, not null/,
    ],
    ["change-membership", '{"voters":[1,"2"]}', /^voters of .* must be .*, not \[1,"2"\]/],
    ["change-membership", "{}", /^voters of change-membership is missing/],
    ["change-membership", '{"voters":[1],"force":"no"}', /^force of/],
    ["add-learner", '{"label":1.5}', /^label of add-learner must be a positive integer, not 1.5/],
    ["add-learner", '{"label":1,"address":{}}', /^address of/],
    ["remove-member", '{"label":1,"expectedConfigurationIndex":-1}', /^expectedConfigurationIndex/],
    ["transfer-leadership", "null", /^the body of transfer-leadership must be a JSON object/],
    ["explain", '{"key":"__proto__"}', /^key of explain/],
    ["set-membership-policy", "{", /^the body of set-membership-policy must/],
  ] as const;
  for (const [method, body, message] of cases) {
    const expected = { code: "invalid_argument", outcome: "not_applied", message };
    assert.throws(() => checkAdminInput(method, parseJson(body)), expected, body);
  }
  const unknown = /method must be one of add-learner, .*, not "format-disk"/;
  assert.throws(() => checkAdminMethod("format-disk"), unknown);
  assert.throws(() => checkAdminMethod("toString"), /must be one of/);
});

test("N64: a result is checked too, down to the members", () => {
  const key = "1".repeat(32);
  const member = { key, label: 1, rpcAddress: "h:1", apiAddress: "h:2" };
  const lists = { outgoing: [], learners: [], learnersNext: [], removed: [] };
  const result = (members: readonly object[]): object => {
    return { index: 7, term: 1, configuration: { ...lists, voters: [key], members } };
  };
  const good = result([member]);
  assert.equal(checkAdminResult("remove-member", good), good);
  assert.deepEqual(checkAdminResult("transfer-leadership", {}), {});
  for (const bad of [result([{ ...member, label: "1" }]), { index: 7, term: 1 }, null]) {
    assert.throws(() => checkAdminResult("remove-member", bad), {
      code: "unsupported",
      outcome: "unknown",
      message: /^the leader sent an unexpected response: /,
    });
  }
});
