/** Reads the records of Consul's ACLs, and finds out what a token may do. */
import { encodeUtf8, putNewest } from "@caucus/base";
import {
  ACL_RESOURCES,
  type AclLevel,
  type AclRecord,
  ANONYMOUS,
  ANONYMOUS_TOKEN,
  MANAGEMENT_POLICY,
  READ_ONLY_POLICY,
} from "../../model/consul-acl.ts";
import type { PointReader } from "../../model/state-store.ts";
import { ACL_RULES } from "../../wire/auth-codec.ts";
import { readAuthRecord } from "../auth/auth-records.ts";
import { type AclRights, aclRightsOf } from "./acl-rights.ts";

/** By their id. Many tokens have the same rules, and those outlast changes of other records. */
const merged = new Map<string, AclRights>();
const MERGED_MAX = 10_000;

/** These exist without being stored. Only the token can be replaced, and none can be deleted. */
export const BUILT_IN_ACLS: readonly AclRecord[] = [
  builtIn(ANONYMOUS_TOKEN, `token/${ANONYMOUS}`, undefined, { Description: "Anonymous Token" }),
  builtInPolicy(MANAGEMENT_POLICY, "global-management", "write"),
  builtInPolicy(READ_ONLY_POLICY, "builtin/global-read-only", "read"),
];

export function readAcl(state: PointReader, name: string): AclRecord | undefined {
  return readAuthRecord(state, "acl", name) ?? BUILT_IN_ACLS.find((each) => each.name === name);
}

export function readAclByAlias(state: PointReader, alias: string): AclRecord | undefined {
  const name =
    BUILT_IN_ACLS.find((each) => each.alias === alias)?.name ??
    readAuthRecord(state, "acl-alias", alias)?.target;
  return name === undefined ? undefined : readAcl(state, name);
}

/** Whether its auth method was deleted. One that has got the same name since is another. */
export function isOrphan(state: PointReader, { createIndex, parent }: AclRecord): boolean {
  return parent !== "" && (readAcl(state, parent)?.createIndex ?? createIndex) >= createIndex;
}

/** `read` looks up a policy or role, perhaps from memory. */
export function rightsOfToken(
  token: AclRecord,
  read: (name: string) => AclRecord | undefined,
): AclRights {
  const linked = ({ links }: AclRecord): AclRecord[] => links.flatMap((name) => read(name) ?? []);
  const direct = linked(token);
  const byDigest = new Map(
    [token, ...direct, ...direct.flatMap(linked)].map(({ digest, rules }) => [digest, rules]),
  );
  byDigest.delete("");
  const id = [...byDigest.keys()].sort().join();
  const rights =
    merged.get(id) ??
    aclRightsOf(
      id,
      [...byDigest.values()].flatMap((rules) => ACL_RULES.decode(rules)),
    );
  putNewest(merged, id, rights, MERGED_MAX);
  return rights;
}

function builtInPolicy(name: string, Name: string, level: AclLevel): AclRecord {
  const lines = ACL_RESOURCES.map((resource) =>
    resource === "acl" || resource === "operator"
      ? `${resource} = "${level}"\n`
      : `${resource}_prefix "" {\n  policy = "${level}"\n}\n`,
  );
  const Description = `The built-in policy that may ${level} everything`;
  return builtIn(name, `policy/${Name}`, level, { Name, Description, Rules: lines.join("") });
}

function builtIn(
  name: string,
  alias: string,
  level: AclLevel | undefined,
  document: object,
): AclRecord {
  const rules =
    level && ACL_RESOURCES.map((resource) => ({ resource, name: "", isPrefix: true, level }));
  return {
    kind: "acl",
    name,
    alias,
    parent: "",
    links: [],
    rules: ACL_RULES.encode(rules ?? []),
    digest: level ?? "",
    expiresAtMs: 0,
    createIndex: 1,
    modifyIndex: 1,
    document: encodeUtf8(JSON.stringify(document)),
  };
}
