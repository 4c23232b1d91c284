/** Reads certificates, and checks those that an operator provides before they are used. */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { createSecureContext, type DetailedPeerCertificate, type TLSSocket } from "node:tls";
import { CaucusError, isLoopback } from "@caucus/base";
import type { CertifiedKey } from "./authority.ts";
import { weaknessesOf } from "./weaknesses.ts";

const CHAIN_LENGTH_MAX = 10;
const SERVER_AUTH = "1.3.6.1.5.5.7.3.1";
const TOLD_NAMES_LENGTH_MAX = 300;

/** Where clients are told to reach a node. */
export interface ServedHosts {
  /** The hosts of its public addresses. */
  readonly own: readonly string[];
  /** Names that clients use in their place. */
  readonly aliases: readonly string[];
}

/** The text of each certificate in `pem`, including any that is cut off. */
export function pemBlocks(pem: string): readonly string[] {
  return pem.match(/-----BEGIN CERTIFICATE-----[^-]*(?:-----END CERTIFICATE-----)?/g) ?? [];
}

/** @throws CaucusError `invalid_argument` unless `pem` holds certificates, all of them complete. */
export function parseCertificates(pem: string): readonly [X509Certificate, ...X509Certificate[]] {
  const [first = "", ...others] = pemBlocks(pem);
  try {
    return [new X509Certificate(first), ...others.map((block) => new X509Certificate(block))];
  } catch {
    throw invalid("a certificate is missing, damaged or not in PEM format");
  }
}

/** @throws CaucusError `invalid_argument`, which says why the pair can't be used now. */
export function checkCertifiedKey({ cert, key }: CertifiedKey, nowMs: number): void {
  const chain = parseCertificates(cert);
  const [leaf] = chain;
  if (!belongsTo(leaf, key)) throw invalid("the key does not belong to the first certificate");
  if (nowMs < Date.parse(leaf.validFrom) || nowMs > endOf(leaf)) {
    throw invalid(`the certificate is only valid from ${leaf.validFrom} to ${leaf.validTo}`);
  }
  try {
    createSecureContext({ cert, key });
  } catch (thrown) {
    const why = weaknessesOf(chain).join(", and ");
    throw invalid(
      `the certificate ${why || `is refused by TLS: ${CaucusError.from(thrown).message}`}`,
    );
  }
}

/** T42: why clients that verify the server certificate in `pem` would refuse it. Each continues "the certificate". */
export function whyClientsRefuse(pem: string, { aliases, own }: ServedHosts): string[] {
  const [leaf] = parseCertificates(pem);
  const isReachable = (host: string): boolean =>
    [host, ...aliases, ...(isLoopback(host) ? ["localhost"] : [])].some((name) =>
      isValidFor(leaf, name),
    );
  const missing = [...new Set(own)].filter((host) => !isReachable(host));
  const names = leaf.subjectAltName?.slice(0, TOLD_NAMES_LENGTH_MAX) ?? "no alternative names";
  return [
    ...(missing.length > 0
      ? [
          `is not valid for ${missing.join(" and ")}, where clients reach this node (it has ${names})`,
        ]
      : []),
    ...(leaf.keyUsage?.includes(SERVER_AUTH) === false
      ? ["is not made for servers (its extended key usage lacks serverAuth)"]
      : []),
  ];
}

/** As Go's clients judge it, for which the common name does not count. */
export function isValidFor(certificate: X509Certificate, name: string): boolean {
  if (isIP(name) !== 0) return certificate.checkIP(name) !== undefined;
  return certificate.checkHost(name, { subject: "never", partialWildcards: false }) !== undefined;
}

/** The certificate of the other end, and the CAs above it. They may hold anything, so their methods may throw. */
export function certificatesOf(socket: TLSSocket): X509Certificate[] {
  const found = new Set<DetailedPeerCertificate>([socket.getPeerCertificate(true)]);
  for (const { issuerCertificate } of found)
    if (issuerCertificate && found.size < CHAIN_LENGTH_MAX) found.add(issuerCertificate);
  return [...found].map(({ raw }) => new X509Certificate(raw));
}

/** When a certificate expires, in ms since the epoch. */
export function endOf({ validTo }: X509Certificate): number {
  return Date.parse(validTo);
}

export function isValidAt(certificate: X509Certificate, nowMs: number): boolean {
  return Date.parse(certificate.validFrom) <= nowMs && nowMs < endOf(certificate);
}

/** The subject's alternative names of one type. Node escapes any comma within a name. */
export function namesIn({ subjectAltName = "" }: X509Certificate, type: "URI" | "DNS"): string[] {
  return subjectAltName
    .split(", ")
    .filter((entry) => entry.startsWith(`${type}:`))
    .map((entry) => entry.slice(type.length + 1));
}

function belongsTo(certificate: X509Certificate, key: string): boolean {
  try {
    return certificate.checkPrivateKey(createPrivateKey(key));
  } catch {
    throw invalid("the key is missing, damaged, encrypted or not in PEM format");
  }
}

function invalid(message: string): CaucusError {
  return new CaucusError("invalid_argument", message);
}
