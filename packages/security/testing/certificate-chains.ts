/** Certificates of a company with several levels of CAs, which the CA of a secret can't issue. */
import "reflect-metadata";
import { KeyObject, webcrypto } from "node:crypto";
import * as x509 from "@peculiar/x509";

const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };
const DAY_MS = 86_400_000;

export interface Issued {
  readonly name: string;
  readonly cert: string;
  /** The certificate, followed by those of all CAs above it. */
  readonly chain: string;
  readonly key: string;
  readonly signingKey: webcrypto.CryptoKey;
}

export interface Issuance {
  /** Default: it signs itself. */
  readonly by?: Issued;
  readonly isLeaf?: boolean;
  readonly endMs?: number;
  /** Default: any. */
  readonly usage?: "serverAuth" | "clientAuth";
}

export async function issueInChain(
  name: string,
  { by, endMs, isLeaf, usage }: Issuance = {},
): Promise<Issued> {
  const { privateKey, publicKey } = await webcrypto.subtle.generateKey(ALGORITHM, true, ["sign"]);
  const certificate = await x509.X509CertificateGenerator.create({
    subject: [{ CN: [name] }],
    issuer: [{ CN: [by?.name ?? name] }],
    notBefore: new Date(Date.now() - DAY_MS),
    notAfter: new Date(endMs ?? Date.now() + DAY_MS),
    publicKey,
    signingKey: by?.signingKey ?? privateKey,
    signingAlgorithm: ALGORITHM,
    extensions: [
      new x509.BasicConstraintsExtension(!isLeaf, undefined, true),
      new x509.SubjectAlternativeNameExtension([{ type: "dns", value: name }]),
      ...(usage ? [new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage[usage]])] : []),
    ],
  });
  const cert = `${certificate.toString("pem").trimEnd()}\n`;
  const key = KeyObject.from(privateKey).export({ format: "pem", type: "pkcs8" }).toString();
  return { name, cert, chain: cert + (by?.chain ?? ""), key, signingKey: privateKey };
}
