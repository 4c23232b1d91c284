/** What tokens, policies, roles, auth methods and binding rules have in common. */
import { hash } from "node:crypto";
import { ACL_RULES, type AclRecord, type AclRule, type AclType } from "@caucus/kv";
import { invalid, quote } from "@caucus/server/http";
import { NO_SCOPES } from "../calls/refusals.ts";
import type { Fields } from "../writes/fields.ts";

export const UUID: RegExp = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i;

/** What a body is read against: the state of a member, or what an import has copied so far. */
export interface AclScene {
  readonly datacenter: string;
  readonly nowMs: number;
  /** An import keeps what only Consul itself sets, such as the date of a token. */
  readonly isImport: boolean;
  /** Undefined also for a record that has expired, or whose auth method is gone. */
  byId(type: AclType, id: string): AclRecord | undefined;
  byAlias(type: AclType, alias: string): AclRecord | undefined;
}

export type AclDocument = Readonly<Record<string, unknown>>;

/** A record before it is encoded. */
export interface Draft {
  readonly id: string;
  readonly alias?: string;
  readonly parent?: string | undefined;
  readonly links?: readonly string[];
  readonly rules?: readonly AclRule[];
  readonly expiresAtMs?: number;
  readonly document: AclDocument;
  /** Of a new token. It is shown once, and not stored. */
  readonly secret?: string | undefined;
}

export interface AclKind {
  readonly type: AclType;
  /** The field that holds the id. */
  readonly idField: string;
  /** `before` is the record that an update replaces. @throws CaucusError `invalid_argument` */
  read(fields: Fields, scene: AclScene, before: AclRecord | undefined): Draft | Promise<Draft>;
}

/** Reads a whole body. @throws CaucusError `invalid_argument` */
export async function draftIn(
  kind: AclKind,
  fields: Fields,
  scene: AclScene,
  before: AclRecord | undefined,
): Promise<Draft> {
  const draft = await kind.read(fields, scene, before);
  finishBody(fields);
  return draft;
}

/** Refuses the fields that nobody has taken, since a misspelt one may have been meant to restrict. */
export function finishBody(fields: Fields): void {
  for (const name of ["Namespace", "Partition", "AuthMethodNamespace"])
    if (!["", "default"].includes(fields.text(name)))
      throw invalid(`${name} must be empty: ${NO_SCOPES}`);
  // Clients send back what they have read.
  fields.passOver("Hash CreateIndex ModifyIndex");
  fields.finish();
}

/** The `Name` in an object of variables for a template; empty if there is none. */
export function variableIn(fields: Fields, field: string): string {
  const variables = fields.object(field);
  const name = variables?.text("Name") ?? "";
  variables?.finish();
  return name;
}

export function recordOf(type: AclType, draft: Draft, before?: AclRecord): AclRecord {
  const { alias, expiresAtMs = 0, links = [], parent = "", rules: given = [] } = draft;
  const rules = ACL_RULES.encode(given);
  return {
    kind: "acl",
    name: `${type}/${draft.id.toLowerCase()}`,
    alias: alias === undefined ? "" : `${type}/${alias.toLowerCase()}`,
    parent,
    links,
    rules,
    digest: given.length === 0 ? "" : hash("sha256", rules, "base64url"),
    expiresAtMs,
    createIndex: 0,
    modifyIndex: before?.modifyIndex ?? 0,
    document: Buffer.from(JSON.stringify(draft.document)),
  };
}

export function documentOf({ document }: AclRecord): AclDocument {
  return JSON.parse(Buffer.from(document).toString());
}

/** Takes the name of a record, or an alias. */
export function idOf(name: string): string {
  return name.slice(name.indexOf("/") + 1);
}

/** The id of a policy, role or binding rule. Only an import gives one to a new record. */
export function idIn(fields: Fields, scene: AclScene, before: AclRecord | undefined): string {
  const given = fields.text("ID").toLowerCase();
  if (scene.isImport) return given;
  const own = before && idOf(before.name);
  if (given === "" || given === own) return own ?? crypto.randomUUID();
  throw invalid(own ? "ID must be that of the path" : "ID must be empty for a new record");
}

/** A name that fits the pattern, and that no other record of its type has. */
export function nameIn(
  fields: Fields,
  {
    type,
    pattern,
    allowed,
  }: { readonly type: AclType; readonly pattern: RegExp; readonly allowed: string },
  scene: AclScene,
  before: AclRecord | undefined,
): string {
  const name = fields.text("Name");
  if (!pattern.test(name)) throw invalid(`Name must be ${allowed}, not ${quote(name)}`);
  const holder = scene.byAlias(type, name);
  if (holder === undefined || holder.name === before?.name) return name;
  throw invalid(`a ${type} with the name ${quote(name)} already exists`);
}

/** Whether something that names these datacenters counts in this one. */
export function isHere(datacenters: readonly string[], { datacenter }: AclScene): boolean {
  if (datacenters.length === 0 || datacenters.includes(datacenter)) return true;
  // Its author means this datacenter, but Consul takes it for another.
  const similar = datacenters.find((name) => name.toLowerCase() === datacenter);
  if (similar === undefined) return false;
  throw invalid(`the name of a datacenter must be in lower case, not ${quote(similar)}`);
}

/** Consul leaves out empty lists. */
export function unlessEmpty<Item>(items: readonly Item[]): readonly Item[] | undefined {
  return items.length === 0 ? undefined : items;
}
