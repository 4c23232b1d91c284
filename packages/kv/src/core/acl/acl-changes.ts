/** What a put or a deletion does for a record of Consul's ACLs, beyond storing it. */
import { DecodeError } from "@caucus/base";
import { ACL_LIMITS, type AclRecord, ANONYMOUS_TOKEN } from "../../model/consul-acl.ts";
import { authKey } from "../../model/key-layout.ts";
import { ACL_RULES, AUTH_RECORD } from "../../wire/auth-codec.ts";
import { readAuthRecord } from "../auth/auth-records.ts";
import type { PendingState } from "../pending-state.ts";
import { firstOf, numberProblem, utf8Bytes } from "../validate-fields.ts";
import { BUILT_IN_ACLS, readAcl, readAclByAlias } from "./acl-records.ts";

/** The words by which the author of a put knows that it must read the record again. */
export const ACL_CHANGED = "the record was changed meanwhile";

const NAME = /^(token|policy|role|method|rule|bootstrap)\/[!-~]{1,256}$/;

export function aclNameProblem(name: string): string | undefined {
  if (!NAME.test(name)) return `${JSON.stringify(name.slice(0, 60))} is no name of an ACL record`;
  const isFixed = name !== ANONYMOUS_TOKEN && BUILT_IN_ACLS.some((each) => each.name === name);
  return isFixed ? "a built-in policy can't be changed" : undefined;
}

export function aclProblem(record: AclRecord): string | undefined {
  const { alias, digest, document, links, parent, rules } = record;
  const bytes = rules.length + document.length;
  if (bytes > ACL_LIMITS.bytes)
    return `a record and its rules must take at most ${ACL_LIMITS.bytes} bytes, not ${bytes}`;
  if (links.length > ACL_LIMITS.links)
    return `there must be at most ${ACL_LIMITS.links} policies and roles, not ${links.length}`;
  if (
    ![alias, parent, ...links].every((name) => name === "" || NAME.test(name)) ||
    utf8Bytes(digest) > 64
  )
    return "an ACL record has a malformed name or digest";
  try {
    ACL_RULES.decode(rules);
  } catch (thrown) {
    if (thrown instanceof DecodeError) return thrown.message;
    throw thrown;
  }
  return firstOf(
    (["expiresAtMs", "createIndex", "modifyIndex"] as const).map((field) =>
      numberProblem(field, record[field], 0),
    ),
  );
}

/** K143: why the record can't replace what the state has. */
export function aclConflict(state: PendingState, record: AclRecord): string | undefined {
  const { alias, modifyIndex, name, parent } = record;
  if ((readAcl(state, name)?.modifyIndex ?? 0) !== modifyIndex) return ACL_CHANGED;
  if (parent !== "" && readAcl(state, parent) === undefined) return ACL_CHANGED;
  const isTaken = alias !== "" && (readAclByAlias(state, alias)?.name ?? name) !== name;
  return isTaken ? ACL_CHANGED : undefined;
}

/** Moves the alias, and returns the record as it is stored at this version of the rights. */
export function aclToStore(state: PendingState, record: AclRecord, version: number): AclRecord {
  const { alias, name: target } = record;
  // The index of the built-in records is 1.
  const modifyIndex = version + 1;
  const createIndex = readAcl(state, target)?.createIndex ?? modifyIndex;
  deleteAlias(state, target);
  if (alias !== "") {
    const row = AUTH_RECORD.encode({ kind: "acl-alias", name: alias, target });
    state.put(authKey("acl-alias", alias), row);
  }
  return { ...record, createIndex, modifyIndex };
}

export function deleteAlias(state: PendingState, name: string): void {
  const alias = readAuthRecord(state, "acl", name)?.alias;
  if (alias) state.delete(authKey("acl-alias", alias));
}
