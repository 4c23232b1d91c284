/** Reads certificates, and checks those that an operator provides before they are used. */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { CaucusError } from "@caucus/base";
import type { CertifiedKey } from "./authority.ts";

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
  const [leaf] = parseCertificates(cert);
  if (!belongsTo(leaf, key)) throw invalid("the key does not belong to the first certificate");
  if (nowMs < Date.parse(leaf.validFrom) || nowMs > endOf(leaf)) {
    throw invalid(`the certificate is only valid from ${leaf.validFrom} to ${leaf.validTo}`);
  }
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
