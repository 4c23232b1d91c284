/**
 * Writes certificates; reading and verifying them is left to OpenSSL. The library takes a while to
 * load, so this file is only ever imported on demand.
 */
import "reflect-metadata";
import { type KeyObject, webcrypto } from "node:crypto";
import { isIP } from "node:net";
import * as x509 from "@peculiar/x509";

const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };

interface Party {
  readonly name: string;
  readonly publicKey: KeyObject;
}

export interface CertificateContent {
  readonly subject: Party;
  readonly issuer: Party;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  readonly usages: "authority" | readonly ("serverAuth" | "clientAuth")[];
  /** URIs, IP addresses and host names. */
  readonly names: readonly string[];
}

/** Returns PEM. All keys are on the curve P-256. */
export async function signCertificate(
  content: CertificateContent,
  signingKey: KeyObject,
): Promise<string> {
  const { issuer, subject } = content;
  const pkcs8 = signingKey.export({ format: "der", type: "pkcs8" });
  const certificate = await x509.X509CertificateGenerator.create({
    subject: [{ CN: [subject.name] }],
    issuer: [{ CN: [issuer.name] }],
    notBefore: new Date(content.notBeforeMs),
    notAfter: new Date(content.notAfterMs),
    publicKey: publicKeyOf(subject),
    signingKey: await webcrypto.subtle.importKey("pkcs8", pkcs8, ALGORITHM, false, ["sign"]),
    signingAlgorithm: ALGORITHM,
    extensions: [
      await x509.SubjectKeyIdentifierExtension.create(publicKeyOf(subject)),
      await x509.AuthorityKeyIdentifierExtension.create(publicKeyOf(issuer)),
      ...purposeOf(content),
    ],
  });
  return `${certificate.toString("pem").trimEnd()}\n`;
}

function purposeOf({ names, usages }: CertificateContent): x509.Extension[] {
  if (usages === "authority") {
    return [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign, true),
    ];
  }
  return [
    new x509.BasicConstraintsExtension(false, undefined, true),
    new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
    new x509.ExtendedKeyUsageExtension(usages.map((usage) => x509.ExtendedKeyUsage[usage])),
    new x509.SubjectAlternativeNameExtension(
      names.map((value) => ({ type: typeOf(value), value })),
    ),
  ];
}

function typeOf(name: string): "url" | "ip" | "dns" {
  if (name.includes("://")) return "url";
  return isIP(name) === 0 ? "dns" : "ip";
}

function publicKeyOf({ publicKey }: Party): x509.PublicKey {
  return new x509.PublicKey(publicKey.export({ format: "der", type: "spki" }));
}
