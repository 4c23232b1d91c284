/** Verifies the JWT of a login at Consul's API. Its form and signature are judged like any JWT's, and its claims as by Consul. */
import { compactVerify } from "jose";
import type { JwtRefusal } from "./jwt-config.ts";
import type { JwtKey } from "./jwt-keys.ts";
import { candidateKeys, partOf } from "./jwt-rules.ts";
import { repeatsName } from "./repeated-name.ts";

export interface LoginRules {
  readonly algorithms: readonly string[];
  /** Empty: any. */
  readonly issuer: string;
  /** A JWT must name one of them, and none if there is none. */
  readonly audiences: readonly string[];
  /** For how long a JWT without an end is valid, and how early one without a beginning. */
  readonly lifetimeMs: number;
  readonly leadMs: number;
  readonly clockSkewMs: number;
}

export type Claims = Readonly<Record<string, unknown>>;

/** A login sends its JWT once, and in a body, so it can list far more groups than fit into a header. */
const JWT_BYTES_MAX: number = 64 * 1_024;
/** SPIFFE allows the type `JOSE`. */
const TYPES = /^(application\/)?((at\+)?jwt|jose)$/i;

/** Never rejects. */
export async function verifyLogin(
  text: string,
  keys: readonly JwtKey[],
  rules: LoginRules,
  nowMs: number,
): Promise<Claims | JwtRefusal> {
  const candidates = candidateKeys(text, keys, rules, JWT_BYTES_MAX, TYPES);
  if (typeof candidates === "string") return candidates;
  for (const { algorithms, material } of candidates) {
    const verified = compactVerify(text, material, { algorithms: [...algorithms] });
    if ((await verified.catch(() => undefined)) === undefined) continue;
    const claims = claimsIn(partOf(text, 1));
    return claims === undefined ? "jwt_malformed" : (refusalOf(claims, rules, nowMs) ?? claims);
  }
  return "jwt_signature";
}

function claimsIn(json: string): Claims | undefined {
  try {
    const claims: unknown = JSON.parse(json);
    return claims === Object(claims) && !repeatsName(json) ? (claims as Claims) : undefined;
  } catch {
    return undefined;
  }
}

function refusalOf(claims: Claims, rules: LoginRules, nowMs: number): JwtRefusal | undefined {
  const times = ["iat", "nbf", "exp"].map((name) => claims[name] ?? 0);
  if (!times.every((time) => typeof time === "number") || !times.some(Boolean)) return "jwt_claims";
  const [issuedMs = 0, fromMs = 0, endMs = 0] = times.map((time) => 1_000 * time);
  const beginMs = Math.max(issuedMs, fromMs);
  if (nowMs - rules.clockSkewMs > (endMs || beginMs + rules.lifetimeMs)) return "jwt_expired";
  if (nowMs + rules.clockSkewMs < (beginMs || endMs - rules.leadMs)) return "jwt_not_yet_valid";
  if (rules.issuer !== "" && claims["iss"] !== rules.issuer) return "jwt_issuer";
  const named = [claims["aud"] ?? []].flat();
  const isMeant =
    rules.audiences.length === 0
      ? named.length === 0
      : rules.audiences.some((audience) => named.includes(audience));
  return isMeant ? undefined : "jwt_audience";
}
