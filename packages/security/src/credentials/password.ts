/** Slow, salted hashes of passwords (docs/wire/secrets.md). They are computed off the event loop. */
import { randomBytes, scrypt, timingSafeEqual } from "node:crypto";

/** One hash takes 32 MiB, and about as long as one of etcd's bcrypt. */
const COST = { N: 32_768, r: 8, p: 1, maxmem: 64 * 1_024 * 1_024 } as const;
const SCHEME = `scrypt-${COST.N}-${COST.r}-${COST.p}`;
const SALT_BYTES = 16;
const KEY_BYTES = 32;

export function hashPassword(password: string): Promise<string> {
  return hashWith(randomBytes(SALT_BYTES).toString("base64url"), password);
}

/** Without a hash, it takes just as long to say no. */
export async function isPasswordOf(hash: string | undefined, password: string): Promise<boolean> {
  const stored = Buffer.from(hash ?? "");
  const computed = Buffer.from(await hashWith(hash?.split("$")[1] ?? "", password));
  return stored.length === computed.length && timingSafeEqual(stored, computed);
}

function hashWith(salt: string, password: string): Promise<string> {
  return new Promise((resolve, reject) => {
    scrypt(password, salt, KEY_BYTES, COST, (error, key) =>
      error === null ? resolve([SCHEME, salt, key.toString("base64url")].join("$")) : reject(error),
    );
  });
}
