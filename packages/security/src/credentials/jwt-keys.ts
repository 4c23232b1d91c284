/** The keys with which JWTs are verified: a JWK set (RFC 7517), or public keys in PEM. */
import {
  createPublicKey,
  createSecretKey,
  hash,
  type KeyObject,
  type webcrypto,
} from "node:crypto";
import type { JwtAlgorithm } from "./jwt-config.ts";

export interface JwtKey {
  /** Its `kid`. A key without one is tried for every JWT. */
  readonly id: unknown;
  /** What it may verify. This follows from the key, never from a JWT (RFC 8725 §3.1). */
  readonly algorithms: readonly string[];
  readonly material: KeyObject;
  /** Changes with any of the other fields. */
  readonly fingerprint: string;
}

const KEYS_MAX = 32;
const RSA_BITS_MIN = 2_048;
const SHARED_BYTES_MIN = 32;

/**
 * Leaves out keys for other purposes or of unknown kinds, which providers publish in the same set.
 * `purposes` are the values of `use` that count.
 * @throws Error whose message repeats nothing of the text, since that may be secret
 */
export function parseJwtKeys(
  text: string,
  purposes: readonly unknown[] = ["sig"],
): readonly JwtKey[] {
  const found = text.trimStart().startsWith("{") ? keysOfSet(text, purposes) : keysOfPem(text);
  const keys = found.filter(({ algorithms }) => algorithms.length > 0);
  if (keys.length > KEYS_MAX)
    throw new Error(`it has ${keys.length} keys; ${KEYS_MAX} is the most`);
  if (new Set(keys.map(({ material }) => material.type)).size > 1) {
    throw new Error("it has both public keys and shared ones, which need a file of their own");
  }
  return keys;
}

const PRIVATE = "it has a private key, but a node needs only the public one";

function keysOfPem(text: string): JwtKey[] {
  if (text.includes("PRIVATE KEY-----")) throw new Error(PRIVATE);
  const blocks = text.match(/-----BEGIN [A-Z ]+-----[^-]+-----END [A-Z ]+-----/g);
  if (blocks === null) throw new Error("it is neither a JWK set nor PEM");
  return blocks.map((block) => keyOf(orElse("a key is damaged", () => createPublicKey(block))));
}

function keysOfSet(text: string, purposes: readonly unknown[]): JwtKey[] {
  const { keys } = orElse("it is not valid JSON", () => JSON.parse(text) as { keys?: unknown });
  if (!Array.isArray(keys)) throw new Error('it has no list "keys"');
  const offered = keys.filter((key) => isForVerifying(key, purposes));
  if (offered.some((key) => key.d !== undefined)) throw new Error(PRIVATE);
  const usable = offered.flatMap((key) => keyOfJwk(key) ?? []);
  if (usable.length === 0 && offered.length > 0) throw new Error("a key is damaged");
  return usable;
}

type JsonWebKey = webcrypto.JsonWebKey & { readonly kid?: unknown };

/** Undefined for a key that can't be read, which must not take the others with it (RFC 7517 §5). */
function keyOfJwk(key: JsonWebKey): JwtKey | undefined {
  try {
    const material =
      key.kty === "oct"
        ? createSecretKey(key.k ?? "", "base64url")
        : createPublicKey({ key, format: "jwk" });
    return keyOf(material, key);
  } catch {
    return undefined;
  }
}

function isForVerifying(key: JsonWebKey | null, purposes: readonly unknown[]): key is JsonWebKey {
  const { kty = "", use = "sig", key_ops: uses = ["verify"] } = key ?? {};
  const isKnown = ["EC", "OKP", "RSA", "oct"].includes(kty);
  return isKnown && purposes.includes(use) && Array.isArray(uses) && uses.includes("verify");
}

function keyOf(material: KeyObject, { alg, kid: id }: JsonWebKey = {}): JwtKey {
  // RFC 9864 gives the same signature a second name, and issuers change keys and JWTs separately.
  const plain = (name: unknown): unknown => (name === "Ed25519" ? "EdDSA" : name);
  const algorithms = algorithmsOf(material).filter((each) => plain(alg ?? each) === plain(each));
  const content = algorithms.length > 0 && material.export({ format: "jwk" });
  const fingerprint = hash("sha256", JSON.stringify([id, algorithms, content]));
  return { id, algorithms, material, fingerprint };
}

/** None for a key that is too weak (RFC 8725 §3.5). */
function algorithmsOf(key: KeyObject): readonly JwtAlgorithm[] {
  const { modulusLength = 0, namedCurve } = key.asymmetricKeyDetails ?? {};
  if ((key.symmetricKeySize ?? 0) >= SHARED_BYTES_MIN) return ["HS256"];
  if (key.asymmetricKeyType === "ed25519") return ["EdDSA", "Ed25519"];
  if (key.asymmetricKeyType === "rsa" && modulusLength >= RSA_BITS_MIN)
    return ["RS256", "PS256", "RS384", "RS512", "PS384", "PS512"];
  if (namedCurve === "prime256v1") return ["ES256"];
  if (namedCurve === "secp521r1") return ["ES512"];
  return namedCurve === "secp384r1" ? ["ES384"] : [];
}

/** The errors of parsers quote their input. */
function orElse<Parsed>(problem: string, parse: () => Parsed): Parsed {
  try {
    return parse();
  } catch {
    throw new Error(problem);
  }
}
