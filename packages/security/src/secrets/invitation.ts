/** Invitations, which a new member exchanges for the secret (docs/wire/secrets.md). */
import { createHmac, createPublicKey, randomBytes, timingSafeEqual } from "node:crypto";
import { CaucusError, parseAddress } from "@caucus/base";
import type { Authority } from "../certificates/authority.ts";
import { decodeCheckedText, encodeCheckedText } from "./checked-text.ts";
import type { ClusterSecret } from "./secret.ts";

const PREFIX = "caucus-invite-1-";
const ID_DIGITS = 16;
const CODE = /^[0-9a-f]{80}$/;

/** The `host:port` of some members. */
export interface MemberAddresses {
  readonly api: readonly string[];
  readonly rpc: readonly string[];
}

export interface Invitation extends MemberAddresses {
  /** Only for a node that `authority` vouches for. */
  readonly code: string;
  readonly authority: Authority;
}

/** `id` is public; `text` is the line for the new member. */
export function createInvitation(
  secret: ClusterSecret,
  { api, rpc }: MemberAddresses,
): { readonly id: string; readonly text: string } {
  const id = randomBytes(ID_DIGITS / 2).toString("hex");
  const authority = secret.authorityPublicKey
    .export({ format: "der", type: "spki" })
    .toString("base64");
  const content = { code: codeOf(secret, id), key_id: secret.keyId, authority, api, rpc };
  return { id, text: encodeCheckedText(PREFIX, Buffer.from(JSON.stringify(content))) };
}

/** The id of the invitation; undefined unless its code was made with `secret`. */
export function verifyInvitationCode(secret: ClusterSecret, code: string): string | undefined {
  if (!CODE.test(code)) return undefined;
  const id = code.slice(0, ID_DIGITS);
  return timingSafeEqual(Buffer.from(code), Buffer.from(codeOf(secret, id))) ? id : undefined;
}

/** @throws CaucusError `invalid_argument`, which names `source` and never quotes the text. */
export function parseInvitation(text: string, source: string): Invitation {
  const invitation = text.startsWith(PREFIX)
    ? contentOf(decodeCheckedText(PREFIX, text, source))
    : undefined;
  if (invitation !== undefined) return invitation;
  throw new CaucusError(
    "invalid_argument",
    `${source} must hold the line that "caucus invite" prints`,
  );
}

function contentOf(bytes: Buffer): Invitation | undefined {
  try {
    const { api, authority, code, key_id: keyId, rpc } = JSON.parse(bytes.toString());
    const authorityPublicKey = createPublicKey({
      key: Buffer.from(authority, "base64"),
      format: "der",
      type: "spki",
    });
    const isWhole =
      CODE.test(code) && Number.isInteger(keyId) && areAddresses(api) && areAddresses(rpc);
    return isWhole ? { code, authority: { keyId, authorityPublicKey }, api, rpc } : undefined;
  } catch {
    return undefined;
  }
}

function areAddresses(value: unknown): boolean {
  return Array.isArray(value) && value.every((one) => typeof one === "string" && parseAddress(one));
}

function codeOf(secret: ClusterSecret, id: string): string {
  return id + createHmac("sha256", secret.invitationKey()).update(id).digest("hex");
}
