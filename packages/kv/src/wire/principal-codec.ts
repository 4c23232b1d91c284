/** Encodes and decodes principals (see docs/wire/kv.md). A new kind needs a new state level. */
import { ByteReader, ByteWriter, DecodeError } from "@caucus/base";
import {
  isUserName,
  NAME_BYTES_MAX,
  type Principal,
  ROLES_MAX,
  USER_PREFIXES,
} from "../model/rights.ts";
import { atMost, type Field, listOf, readName, textField } from "./field-codec.ts";

/** The number of each kind is its position in the list. */
const KINDS: readonly Principal["kind"][] = ["root", "member", "token", "certificate", "jwt"];

export const NAME: Field<string> = textField(NAME_BYTES_MAX);
export const ROLE_NAMES: Field<readonly string[]> = listOf(NAME, atMost(ROLES_MAX, "roles", 1));

export function encodePrincipal(principal: Principal): Uint8Array {
  const writer = ByteWriter.pooled(32);
  writer.u8(KINDS.indexOf(principal.kind));
  if (principal.kind === "token") writer.string(principal.id);
  if ("name" in principal) {
    writer.string(principal.name);
    writer.varint(principal.expiresAtMs);
  }
  if (principal.kind === "jwt") ROLE_NAMES.write(writer, principal.roles);
  return writer.finish();
}

/** The encoded principal of the commands that members propose on their own. */
export const AS_MEMBER: Uint8Array = encodePrincipal({ kind: "member" });

/** @throws DecodeError */
export function decodePrincipal(bytes: Uint8Array): Principal {
  const reader = new ByteReader(bytes);
  const principal = readPrincipal(reader);
  reader.end();
  return principal;
}

function readPrincipal(reader: ByteReader): Principal {
  const kind = readName(reader, "principal", KINDS);
  if (kind === "root" || kind === "member") return { kind };
  const name = reader.string(NAME_BYTES_MAX);
  if (kind === "token") return { kind, id: name };
  // The name may become the owner of a record, which must be readable afterwards.
  if (!isUserName(USER_PREFIXES[kind] + name))
    throw new DecodeError("a principal has no valid name");
  const expiresAtMs = reader.varint();
  if (kind === "certificate") return { kind, name, expiresAtMs };
  return { kind, name, expiresAtMs, roles: ROLE_NAMES.read(reader) };
}
