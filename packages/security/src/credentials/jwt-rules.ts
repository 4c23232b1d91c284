/** What a JWT must be like (RFC 8725). `jose` checks the signature and the registered claims. */
import { decodeProtectedHeader, errors, type JWTPayload, jwtVerify } from "jose";
import type { JwtRefusal } from "./jwt-config.ts";
import type { JwtKey } from "./jwt-keys.ts";
import { repeatsName } from "./repeated-name.ts";

export interface JwtRules {
  readonly issuer: string;
  readonly audience: string;
  readonly algorithms: readonly string[];
  readonly rolesClaim: string;
  readonly rolesAsWords?: boolean;
  readonly jwtLifetimeMsMax: number;
}

export interface VerifiedJwt {
  /** 1 to 255 bytes, without control characters. */
  readonly subject: string;
  /** At most 32 names of at most 64 bytes each. The roles need not exist. */
  readonly roles: readonly string[];
  /** An integer, since the Unix epoch. */
  readonly expiresAtMs: number;
  /** Of the key that verified it. */
  readonly keyFingerprint: string;
}

const JWT_BYTES_MAX = 8_192;
const SUBJECT_BYTES_MAX = 255;
const ROLES_MAX = 32;
/** The names that the replicated state allows for roles. */
const ROLE_NAME = /^[A-Za-z0-9][\w.@-]{0,63}$/;

/** The claims whose text is a list of words by definition (RFC 8693 §4.2). */
const WORD_CLAIMS = ["scope", "scp"];

/** How far the issuer's clock may be ahead. The end of a JWT is taken exactly. */
const CLOCK_SKEW_MS = 60_000;

/**
 * Parameters that bring a bare key, or change how the rest is to be read. `jku`, `x5u` and `x5c`, which
 * some issuers always send, are never looked at: keys come only from the file.
 */
const FORBIDDEN_PARAMETERS = ["jwk", "crit", "b64", "zip", "cty"];

/** Other types, such as `logout+jwt`, were not issued to give access (RFC 8725 §3.11). */
const ACCESS_TYPE = /^(application\/)?(at\+)?jwt$/i;

/** The keys that may have signed this JWT; at least one. This takes no cryptography. */
export function candidateKeys(
  text: string,
  keys: readonly JwtKey[],
  rules: Pick<JwtRules, "algorithms">,
  bytesMax: number = JWT_BYTES_MAX,
  types: RegExp = ACCESS_TYPE,
): readonly JwtKey[] | JwtRefusal {
  const header = text.length > bytesMax ? undefined : headerOf(text);
  if (header === undefined) return "jwt_malformed";
  const { alg, kid, typ = "JWT" } = header;
  if (typeof alg !== "string" || !rules.algorithms.includes(alg)) return "jwt_algorithm";
  if (FORBIDDEN_PARAMETERS.some((name) => name in header)) return "jwt_header";
  if (typeof typ !== "string" || !types.test(typ)) return "jwt_header";
  const named = keys.filter(({ id }) => id === undefined || kid === undefined || id === kid);
  if (named.length === 0) return "jwt_unknown_key";
  const fitting = named.filter(({ algorithms }) => algorithms.includes(alg));
  return fitting.length > 0 ? fitting : "jwt_algorithm";
}

function headerOf(text: string): Readonly<Record<string, unknown>> | undefined {
  if (!/^[\w-]+\.[\w-]+\.[\w-]*$/.test(text)) return undefined;
  try {
    const header = decodeProtectedHeader(text);
    return repeatsName(partOf(text, 0)) ? undefined : header;
  } catch {
    return undefined;
  }
}

export function partOf(text: string, place: number): string {
  return Buffer.from(text.split(".")[place] ?? "", "base64url").toString();
}

/** Never rejects. It may return a JWT that has expired within the last minute. */
export async function verifyWithKeys(
  text: string,
  keys: readonly JwtKey[],
  rules: JwtRules,
  nowMs: number,
): Promise<VerifiedJwt | JwtRefusal> {
  for (const key of keys) {
    try {
      const { payload } = await jwtVerify(text, key.material, {
        algorithms: [...key.algorithms],
        issuer: rules.issuer,
        audience: rules.audience,
        currentDate: new Date(nowMs),
        clockTolerance: CLOCK_SKEW_MS / 1_000,
      });
      if (repeatsName(partOf(text, 1))) return "jwt_malformed";
      return identityOf(payload, key, rules, nowMs);
    } catch (thrown) {
      if (!(thrown instanceof errors.JWSSignatureVerificationFailed)) return refusalOf(thrown);
    }
  }
  return "jwt_signature";
}

function refusalOf(thrown: unknown): JwtRefusal {
  if (thrown instanceof errors.JWTExpired) return "jwt_expired";
  if (!(thrown instanceof errors.JWTClaimValidationFailed)) return "jwt_malformed";
  const { claim, reason } = thrown;
  if (claim === "iss") return "jwt_issuer";
  if (claim === "aud") return "jwt_audience";
  return claim === "nbf" && reason === "check_failed" ? "jwt_not_yet_valid" : "jwt_claims";
}

function identityOf(
  claims: JWTPayload,
  { fingerprint: keyFingerprint }: JwtKey,
  rules: JwtRules,
  nowMs: number,
): VerifiedJwt | JwtRefusal {
  const { exp, iat = 0, sub: subject } = claims;
  const roles = rolesOf(claimAt(claims, rules.rolesClaim) ?? [], rules);
  if (exp === undefined || roles === undefined) return "jwt_claims";
  if (!isName(subject, SUBJECT_BYTES_MAX)) return "jwt_claims";
  if (iat * 1_000 > nowMs + CLOCK_SKEW_MS) return "jwt_not_yet_valid";
  const expiresAtMs = Math.floor(exp * 1_000);
  if (expiresAtMs > nowMs + rules.jwtLifetimeMsMax + CLOCK_SKEW_MS) return "jwt_lifetime";
  return { subject, roles, expiresAtMs, keyFingerprint };
}

/** The claim of exactly this name, which is often a URL, or else the one at this dotted path. */
function claimAt(claims: unknown, path: string): unknown {
  const own = (of: unknown, name: string): unknown =>
    Object.getOwnPropertyDescriptor(of ?? {}, name)?.value;
  return own(claims, path) ?? path.split(".").reduce(own, claims);
}

/** What can't be the name of a role grants nothing, and does not count. */
function rolesOf(claim: unknown, rules: JwtRules): readonly string[] | undefined {
  const listed = namesIn(claim, rules);
  if (listed === undefined) return undefined;
  const roles = [...new Set(listed)].filter(
    (name): name is string => typeof name === "string" && ROLE_NAME.test(name),
  );
  return roles.length <= ROLES_MAX ? roles : undefined;
}

function namesIn(
  claim: unknown,
  { rolesAsWords, rolesClaim }: JwtRules,
): readonly unknown[] | undefined {
  if (Array.isArray(claim)) return claim;
  // Issuers send a single group as text, and its name may have spaces.
  if (typeof claim === "string")
    return rolesAsWords || WORD_CLAIMS.includes(rolesClaim) ? claim.split(" ") : [claim];
  // An object for each role. Other values, as in `{"admin": false}`, may mean anything.
  return isObject(claim) && Object.values(claim).every(isObject) ? Object.keys(claim) : undefined;
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function isName(value: unknown, bytesMax: number): value is string {
  if (typeof value !== "string" || Buffer.byteLength(value) > bytesMax) return false;
  return /^[^\p{Cc}\p{Surrogate}]+$/u.test(value);
}
