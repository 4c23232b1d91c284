/**
 * A token is `caucus_ID_SECRET`, where the secret has 256 random bits. Nobody can guess that, so a
 * fast hash protects it as well as a slow one.
 */
import { hash, randomBytes } from "node:crypto";

/** All that a cluster knows of a token. */
export interface HashedToken {
  /** 16 hexadecimal digits. */
  readonly id: string;
  /** SHA-256 of the whole token, in hexadecimal. */
  readonly hash: string;
}

const TOKEN = /^caucus_([0-9a-f]{16})_[\w-]{43}$/;

export function createToken(): HashedToken & { readonly text: string } {
  const id = randomBytes(8).toString("hex");
  const text = `caucus_${id}_${randomBytes(32).toString("base64url")}`;
  return { id, hash: hash("sha256", text), text };
}

/** Undefined if the text does not have the form of a token. */
export function parseToken(text: string): HashedToken | undefined {
  const id = TOKEN.exec(text)?.[1];
  return id === undefined ? undefined : { id, hash: hash("sha256", text) };
}
