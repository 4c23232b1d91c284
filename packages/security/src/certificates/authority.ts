/**
 * The certificate authority (CA) of a secret. Every holder of the secret makes its own copy of the
 * CA's certificate. The copies differ in their bytes, but have the same name and key, so each
 * verifies what the others have issued.
 */
import { createHash, generateKeyPairSync, type KeyObject } from "node:crypto";
import { CaucusError } from "@caucus/base";
import { type ClusterSecret, formatKeyId, type Secret } from "../secrets/secret.ts";
import type { SecretRing } from "../secrets/secret-ring.ts";
import type { CertificateContent } from "./x509.ts";

/**
 * A name in the certificate of every holder of the cluster secret. A client that asks for it (SNI)
 * can verify the node at any address, even if other clients get the operator's own certificate.
 */
export const CLUSTER_SERVER_NAME = "cluster.caucus.internal";

export const ROOT_URI = "caucus://root";

/** Followed by the member's key. */
export const MEMBER_URI = "caucus://member/";

export const DAY_MS = 86_400_000;

/** Leaves room for clocks that are ten minutes apart. */
const ROOT_LIFETIME_MS = 3_600_000;

/** The public part of a secret, which is enough to verify certificates. */
export type Authority = Pick<Secret, "keyId" | "authorityPublicKey">;

/** A certificate and its private key as PEM, named as in the options of `node:tls`. */
export interface CertifiedKey {
  readonly cert: string;
  readonly key: string;
}

export interface CertificateRequest {
  /** URIs, IP addresses and host names. The first one is also the common name. */
  readonly names: readonly [string, ...string[]];
  readonly usages: readonly ("serverAuth" | "clientAuth")[];
  readonly lifetimeMs: number;
  /** Default: now. The certificate is valid from a day earlier, because clocks differ. */
  readonly nowMs?: number;
}

/**
 * The CA certificates of all `secrets` as PEM. An agent can't sign with the CA's key and signs its
 * copy with a random one. That does no harm: TLS trusts a CA for its key, not for its own signature.
 */
export async function authorityBundle(secrets: readonly Authority[]): Promise<string> {
  const certificates = secrets.map((secret) =>
    sign(secret, {
      subject: authorityOf(secret),
      notBeforeMs: Date.UTC(2000, 0),
      // Means "no end" (RFC 5280 §4.1.2.5).
      notAfterMs: Date.UTC(9999, 11, 31, 23, 59, 59),
      usages: "authority",
      names: [],
    }),
  );
  return (await Promise.all(certificates)).join("");
}

/** Identifies a CA: `sha256:` and the hash of its public key (SPKI) in hexadecimal. */
export function authorityPin(publicKey: KeyObject): string {
  const bytes = publicKey.export({ format: "der", type: "spki" });
  return `sha256:${createHash("sha256").update(bytes).digest("hex")}`;
}

/** Makes a new key and a certificate for it. */
export async function issueCertificate(
  secret: ClusterSecret,
  { lifetimeMs, names, nowMs = Date.now(), usages }: CertificateRequest,
): Promise<CertifiedKey> {
  const { privateKey, publicKey } = createKeyPair();
  const cert = await sign(secret, {
    subject: { name: names[0], publicKey },
    notBeforeMs: nowMs - DAY_MS,
    notAfterMs: nowMs + lifetimeMs,
    usages,
    names,
  });
  return { cert, key: privateKey.export({ format: "pem", type: "pkcs8" }).toString() };
}

/** Options for `tls.connect` or an `https.Agent`. */
export interface RootCredentials extends CertifiedKey {
  readonly ca: string;
  readonly servername: string;
}

/**
 * Makes its user root, for an hour by default.
 *
 * @throws CaucusError `invalid_argument` for an agent secret.
 */
export async function rootCredentials(
  ring: SecretRing,
  lifetimeMs: number = ROOT_LIFETIME_MS,
): Promise<RootCredentials> {
  const [secret] = ring;
  if (secret.kind === "agent") {
    throw new CaucusError(
      "invalid_argument",
      "an agent secret gives no access to the cluster: use the cluster secret or a token",
    );
  }
  const own = await issueCertificate(secret, {
    names: [ROOT_URI],
    usages: ["clientAuth"],
    lifetimeMs,
  });
  return { ...own, ca: await authorityBundle(ring), servername: CLUSTER_SERVER_NAME };
}

async function sign(
  secret: Authority | ClusterSecret,
  content: Omit<CertificateContent, "issuer">,
): Promise<string> {
  const { signCertificate } = await import("./x509.ts");
  const key =
    "authorityPrivateKey" in secret ? secret.authorityPrivateKey() : createKeyPair().privateKey;
  return signCertificate({ ...content, issuer: authorityOf(secret) }, key);
}

function authorityOf({ authorityPublicKey, keyId }: Authority): CertificateContent["issuer"] {
  return { name: `Caucus secret ${formatKeyId(keyId)}`, publicKey: authorityPublicKey };
}

function createKeyPair(): Record<"publicKey" | "privateKey", KeyObject> {
  return generateKeyPairSync("ec", { namedCurve: "P-256" });
}
