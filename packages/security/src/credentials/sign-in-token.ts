/** The token that a user gets for its password (docs/wire/secrets.md). It is signed, and not stored. */
import { createHmac, timingSafeEqual } from "node:crypto";
import { type ClusterSecret, signInKey } from "../secrets/secret.ts";
import type { SecretRing } from "../secrets/secret-ring.ts";

export interface SignIn {
  /** Without `user:`. */
  readonly name: string;
  /** 16 hexadecimal digits. */
  readonly passwordId: string;
  readonly expiresAtMs: number;
}

const MAC_BYTES = 32;
const DATE_BYTES = 6;
/** It looks like a stored token, so that whatever hides those hides it too, but it is longer. */
const TOKEN = /^caucus_([0-9a-f]{16})_([\w-]{52,1500})$/;

export function createSignInToken(secret: ClusterSecret, signIn: SignIn): string {
  const claims = Buffer.concat([Buffer.alloc(DATE_BYTES), Buffer.from(signIn.name)]);
  claims.writeUIntBE(signIn.expiresAtMs, 0, DATE_BYTES);
  const signed = Buffer.concat([macOf(secret, signIn.passwordId, claims), claims]);
  return `caucus_${signIn.passwordId}_${signed.toString("base64url")}`;
}

/** Undefined unless a secret of the ring has signed it. The caller judges its date. */
export function readSignInToken(
  ring: SecretRing,
  text: string,
): (SignIn & { readonly keyId: number }) | undefined {
  const [, passwordId, encoded] = TOKEN.exec(text) ?? [];
  if (passwordId === undefined || encoded === undefined) return undefined;
  const signed = Buffer.from(encoded, "base64url");
  const [mac, claims] = [signed.subarray(0, MAC_BYTES), signed.subarray(MAC_BYTES)];
  const signer = ring.find(
    (secret) =>
      secret.kind === "cluster" && timingSafeEqual(mac, macOf(secret, passwordId, claims)),
  );
  if (signer === undefined) return undefined;
  const [expiresAtMs, name] = [
    claims.readUIntBE(0, DATE_BYTES),
    claims.toString("utf8", DATE_BYTES),
  ];
  return { name, passwordId, expiresAtMs, keyId: signer.keyId };
}

function macOf(secret: ClusterSecret, passwordId: string, claims: Buffer): Buffer {
  return createHmac("sha256", signInKey(secret)).update(passwordId).update(claims).digest();
}
