/** Encodes and decodes principals (see docs/wire/kv.md). A new kind needs a new state level. */
import { ByteReader, ByteWriter, DecodeError } from "@caucus/base";
import { ANONYMOUS } from "../model/consul-acl.ts";
import {
  isUserName,
  NAME_BYTES_MAX,
  type Principal,
  ROLES_MAX,
  USER_PREFIXES,
} from "../model/rights.ts";
import { atMost, type Field, listOf, textField, VARINT, variants } from "./field-codec.ts";

export const NAME: Field<string> = textField(NAME_BYTES_MAX);
export const ROLE_NAMES: Field<readonly string[]> = listOf(NAME, atMost(ROLES_MAX, "roles", 1));

/** It is the end of a principal, and has no bytes if there is none. */
const ROLE_OF_PORT: Field<string | undefined> = {
  write: (writer, role) => void (role === undefined || NAME.write(writer, role)),
  read: (reader) => (reader.remaining > 0 ? NAME.read(reader) : undefined),
};

/** It must not look like the id of one of our tokens, since permissions are remembered by both. */
const HASH: Field<string> = {
  write: NAME.write,
  read(reader) {
    const hash = NAME.read(reader);
    if (hash === ANONYMOUS || /^[\da-f]{64}$/.test(hash)) return hash;
    throw new DecodeError("a principal has no valid hash");
  },
};

const PRINCIPAL = variants<Principal>("principal must be 0 to 6", {
  root: [0, {}],
  member: [1, {}],
  token: [2, { id: NAME }],
  certificate: [
    3,
    { name: userName(USER_PREFIXES.certificate), expiresAtMs: VARINT, role: ROLE_OF_PORT },
  ],
  jwt: [4, { name: userName(USER_PREFIXES.jwt), expiresAtMs: VARINT, roles: ROLE_NAMES }],
  password: [5, { name: userName(USER_PREFIXES.password), passwordId: NAME }],
  acl: [6, { hash: HASH }],
});

export function encodePrincipal(principal: Principal): Uint8Array {
  const writer = ByteWriter.pooled(32);
  PRINCIPAL.write(writer, principal);
  return writer.finish();
}

/** The encoded principal of the commands that members propose on their own. */
export const AS_MEMBER: Uint8Array = encodePrincipal({ kind: "member" });

/** @throws DecodeError */
export function decodePrincipal(bytes: Uint8Array): Principal {
  const reader = new ByteReader(bytes);
  const principal = PRINCIPAL.read(reader);
  reader.end();
  if (principal.kind !== "certificate" || principal.role !== undefined) return principal;
  return { kind: "certificate", name: principal.name, expiresAtMs: principal.expiresAtMs };
}

/** The name of a principal may become the owner of a record, which must be readable afterwards. */
function userName(prefix: string): Field<string> {
  return {
    write: NAME.write,
    read(reader) {
      const name = NAME.read(reader);
      if (isUserName(prefix + name)) return name;
      throw new DecodeError("a principal has no valid name");
    },
  };
}
