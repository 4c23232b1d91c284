import assert from "node:assert/strict";
import { test } from "node:test";
import { type Command, subjectsOfCommand, subjectsOfRights } from "../src/index.ts";
import { grant, put, SecuredState } from "./secured-state.ts";

test("K155: a change of rights concerns only those whose token, user or role it names", () => {
  const secured = new SecuredState();
  const { state } = secured;
  const [ann, bob] = [secured.user("ann", grant("a", "read")), secured.user("bob")];
  const view = { state, auth: state.counters.auth, dateMs: 0 };
  const concerned = (command: Command): unknown[] =>
    [ann, bob].filter((user) =>
      subjectsOfRights(view, user)?.some((each) =>
        subjectsOfCommand(state, command).includes(each),
      ),
    );
  const record = { kind: "user", name: "token:bob", roles: [], isDisabled: true } as const;
  const change = { kind: "change-auth-records", ifVersion: 0, puts: [], deletions: [] } as const;
  assert.deepEqual(concerned(put("a")), []);
  assert.deepEqual(concerned({ kind: "delete-auth-record", table: "token", name: ann.id }), [ann]);
  assert.deepEqual(concerned({ kind: "put-auth-record", record }), [bob]);
  assert.deepEqual(concerned({ ...change, puts: [record] }), [bob]);
  assert.deepEqual(concerned({ ...change, deletions: [{ table: "role", name: "ann" }] }), [ann]);
  assert.equal(subjectsOfRights(view, { kind: "token", id: "9".repeat(16) }), undefined);
});
