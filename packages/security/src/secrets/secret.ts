/**
 * The one secret of a cluster, and the keys derived from it (docs/wire/secrets.md). Key material is
 * only reachable through functions, so that logging or printing a secret shows none of it.
 */
import {
  createECDH,
  createPrivateKey,
  createPublicKey,
  ECDH,
  hkdfSync,
  type KeyObject,
  randomBytes,
  type webcrypto,
} from "node:crypto";
import { CaucusError } from "@caucus/base";
import { decodeCheckedText, encodeCheckedText } from "./checked-text.ts";

const CLUSTER_PREFIX = "caucus-secret-1-";
const AGENT_PREFIX = "caucus-agent-1-";
const KEY_BYTES = 32;
const CURVE = "prime256v1";
const CURVE_ORDER = 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551n;

interface SharedKeys {
  /** Names the secret in public, as an unsigned 32-bit integer. Its agent secret has the same. */
  readonly keyId: number;
  /** The public key of the cluster's certificate authority (CA). */
  readonly authorityPublicKey: KeyObject;
  /** The 32 bytes that seal gossip. */
  gossipKey(): Uint8Array;
  /** The line for a secret file. */
  reveal(): string;
}

/** Allows to gossip and to recognize members, but not to pass for one. */
export interface AgentSecret extends SharedKeys {
  readonly kind: "agent";
}

/** Allows everything: whoever has it can be any member, and root. */
export interface ClusterSecret extends SharedKeys {
  readonly kind: "cluster";
  readonly agent: AgentSecret;
  authorityPrivateKey(): KeyObject;
  invitationKey(): Uint8Array;
}

export type Secret = ClusterSecret | AgentSecret;

export function createSecret(): ClusterSecret {
  return clusterSecret(randomBytes(KEY_BYTES));
}

/** @throws CaucusError `invalid_argument`, which names `source` and never quotes the text. */
export function parseSecret(text: string, source: string): Secret {
  if (text.startsWith(CLUSTER_PREFIX)) {
    const bytes = decodeCheckedText(CLUSTER_PREFIX, text, source);
    if (bytes.length === KEY_BYTES) return clusterSecret(bytes);
  } else if (text.startsWith(AGENT_PREFIX)) {
    const bytes = decodeCheckedText(AGENT_PREFIX, text, source);
    try {
      return agentSecret(bytes.subarray(0, KEY_BYTES), bytes.subarray(KEY_BYTES));
    } catch {
      // Its public key is not a point of the curve.
    }
  }
  throw new CaucusError(
    "invalid_argument",
    `${source} must be a line printed by "caucus secret create" or "caucus secret agent"; a passphrase could be guessed`,
  );
}

/** A key id as messages and metrics show it: eight hexadecimal digits. */
export function formatKeyId(keyId: number): string {
  return keyId.toString(16).padStart(8, "0");
}

/** Signs the tokens of users with passwords. An agent can't derive it. */
export function signInKey(secret: ClusterSecret): Uint8Array {
  return derive(Buffer.from(secret.reveal()), "sign-in", KEY_BYTES);
}

function clusterSecret(bytes: Buffer): ClusterSecret {
  // With 128 bits more than the order has, the bias of the remainder is negligible (FIPS 186-5 A.2.1).
  const wide = BigInt(`0x${derive(bytes, "authority", 48).toString("hex")}`);
  const scalar = Buffer.from(
    ((wide % (CURVE_ORDER - 1n)) + 1n).toString(16).padStart(64, "0"),
    "hex",
  );
  const pair = createECDH(CURVE);
  pair.setPrivateKey(scalar);
  const point = pair.getPublicKey(null, "compressed");
  const agent = agentSecret(derive(bytes, "agent", KEY_BYTES), point);
  return {
    ...agent,
    kind: "cluster",
    agent,
    authorityPrivateKey: () =>
      createPrivateKey({
        format: "jwk",
        key: { ...jwkOf(point), d: scalar.toString("base64url") },
      }),
    invitationKey: () => derive(bytes, "invitation", KEY_BYTES),
    reveal: () => encodeCheckedText(CLUSTER_PREFIX, bytes),
  };
}

function agentSecret(agentKey: Buffer, point: Buffer): AgentSecret {
  return {
    kind: "agent",
    keyId: derive(agentKey, "key id", 4).readUInt32BE(),
    authorityPublicKey: createPublicKey({ format: "jwk", key: jwkOf(point) }),
    gossipKey: () => derive(agentKey, "gossip", KEY_BYTES),
    reveal: () => encodeCheckedText(AGENT_PREFIX, Buffer.concat([agentKey, point])),
  };
}

function derive(key: Buffer, label: string, length: number): Buffer {
  return Buffer.from(hkdfSync("sha256", key, "", `caucus 1 ${label}`, length));
}

function jwkOf(compressedPoint: Buffer): webcrypto.JsonWebKey {
  const point = ECDH.convertKey(compressedPoint, CURVE) as Buffer;
  const [x, y] = [point.toString("base64url", 1, 33), point.toString("base64url", 33)];
  return { kty: "EC", crv: "P-256", x, y };
}
