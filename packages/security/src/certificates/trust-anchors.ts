/**
 * OpenSSL follows a chain up to a self-signed root, which vouches for all its other CAs as well. But it
 * stops at a certificate that is marked as trusted, in the form that `openssl x509 -addtrust` writes.
 * `allowPartialTrustChain` is no alternative: the servers of Node.js ignore it.
 */
import type { X509Certificate } from "node:crypto";
import { endOf, isValidAt, parseCertificates, pemBlocks } from "./own-certificates.ts";

/** serverAuth and clientAuth, each with its encoding in DER. */
const USAGES = [
  ["1.3.6.1.5.5.7.3.1", "06082b06010505070301"],
  ["1.3.6.1.5.5.7.3.2", "06082b06010505070302"],
] as const;

/**
 * The same CAs as PEM, in which each one whose issuer is missing ends a chain. One whose issuer is there
 * stays subject to that issuer's constraints. OpenSSL does not look at the dates of such an end, so the
 * result is good only until `nextAnchorChangeMs`.
 */
export function withTrustAnchors(pem: string, nowMs: number): string {
  const tops = topsOf(pem).filter((one) => isValidAt(one, nowMs));
  // Of two copies of a certificate, OpenSSL keeps the first.
  return tops.map(asAnchor).join("") + pem;
}

/** The next time at which `withTrustAnchors` gives another result. */
export function nextAnchorChangeMs(pem: string, nowMs: number): number {
  const times = topsOf(pem).flatMap((one) => [Date.parse(one.validFrom), endOf(one)]);
  return Math.min(...times.filter((timeMs) => timeMs > nowMs));
}

function topsOf(pem: string): readonly X509Certificate[] {
  const all = pemBlocks(pem).length === 0 ? [] : parseCertificates(pem);
  return all.filter((one) => one.ca && !all.some((issuer) => one.checkIssued(issuer)));
}

/** The mark overrides the extended key usage of the CA, so it names only what that allows. */
function asAnchor({ keyUsage, raw }: X509Certificate): string {
  const usages = USAGES.filter(([id]) => keyUsage?.includes(id) ?? true);
  if (usages.length === 0) return "";
  const trust = sequenceOf(sequenceOf(Buffer.from(usages.map(([, der]) => der).join(""), "hex")));
  const lines = Buffer.concat([raw, trust])
    .toString("base64")
    .replace(/.{1,64}/g, "$&\n");
  return `-----BEGIN TRUSTED CERTIFICATE-----\n${lines}-----END TRUSTED CERTIFICATE-----\n`;
}

/** For fewer than 128 bytes. */
function sequenceOf(content: Buffer): Buffer {
  return Buffer.concat([Buffer.of(0x30, content.length), content]);
}
