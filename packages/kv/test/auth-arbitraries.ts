import * as fc from "fast-check";
import { limitsBy, type Principal, VERBS } from "../src/index.ts";
import { AUTH_TABLES, type AuthCommand } from "../src/model/auth-command.ts";
import { RIGHTS } from "../src/model/rights.ts";

function plain<T>(model: { [K in keyof T]: fc.Arbitrary<T[K]> }): fc.Arbitrary<T> {
  return fc.record(model, { noNullPrototype: true }) as fc.Arbitrary<T>;
}

const [name, number, bytes] = [fc.string({ minLength: 1 }), fc.maxSafeNat(), fc.uint8Array()];
const roles = fc.array(name);
const grant = plain({
  verbs: fc.subarray([...VERBS]),
  from: bytes,
  to: fc.option(bytes, { nil: undefined }),
});

const record = fc.oneof(
  plain({
    kind: fc.constant("token"),
    ...{ name, label: name, hash: name, roles, isInvitation: fc.boolean() },
    ...{ createdAtMs: number, expiresAtMs: number, usedAtMs: number },
  }),
  plain({
    kind: fc.constant("role"),
    ...{ name, grants: fc.array(grant), rights: fc.subarray([...RIGHTS]) },
    limits: fc.nat().map((base) => limitsBy(({ length }) => base + length)),
  }),
  plain({ kind: fc.constant("user"), name, roles, isDisabled: fc.boolean() }),
  plain({
    kind: fc.constant("audit-head"),
    name,
    prunedThrough: number,
    sequence: number,
    hash: name,
  }),
);

export const anyAuthCommand: fc.Arbitrary<AuthCommand> = fc.oneof(
  plain({ kind: fc.constant("put-auth-record"), record }),
  plain({ kind: fc.constant("delete-auth-record"), table: fc.constantFrom(...AUTH_TABLES), name }),
  plain({ kind: fc.constant("touch-token"), id: name, usedAtMs: number }),
  plain({ kind: fc.constant("require-auth") }),
  plain({
    kind: fc.constant("set-quota"),
    prefix: bytes,
    bytesMax: fc.option(number, { nil: undefined }),
    keysMax: number,
  }),
);

export const anyPrincipal: fc.Arbitrary<Principal> = fc.oneof(
  plain({ kind: fc.constantFrom("root", "member") }),
  plain({ kind: fc.constant("token"), id: name }),
  plain({ kind: fc.constant("certificate"), name, expiresAtMs: number }),
  plain({ kind: fc.constant("jwt"), name, roles, expiresAtMs: number }),
);
