/** Certificates of a company with several levels of CAs, which the CA of a secret can't issue. */
import "reflect-metadata";
import { createPublicKey, KeyObject, webcrypto } from "node:crypto";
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
  /** The certificate that this one renews, with the same key. Default: it has a new key. */
  readonly keyOf?: Issued;
  /** Whether it names its own key and that of its issuer, as those of most CAs do. Default false. */
  readonly hasKeyIds?: boolean;
}

export async function issueInChain(
  name: string,
  { by, endMs, hasKeyIds, isLeaf, keyOf, usage }: Issuance = {},
): Promise<Issued> {
  const privateKey =
    keyOf?.signingKey ?? (await webcrypto.subtle.generateKey(ALGORITHM, true, ["sign"])).privateKey;
  const [publicKey, signingKey] = [publicKeyOf(privateKey), by?.signingKey ?? privateKey];
  const keyIds = [
    await x509.SubjectKeyIdentifierExtension.create(publicKey),
    await x509.AuthorityKeyIdentifierExtension.create(publicKeyOf(signingKey)),
  ];
  const certificate = await x509.X509CertificateGenerator.create({
    subject: [{ CN: [name] }],
    issuer: [{ CN: [by?.name ?? name] }],
    notBefore: new Date(Date.now() - DAY_MS),
    notAfter: new Date(endMs ?? Date.now() + DAY_MS),
    publicKey,
    signingKey,
    signingAlgorithm: ALGORITHM,
    extensions: [
      new x509.BasicConstraintsExtension(!isLeaf, undefined, true),
      new x509.SubjectAlternativeNameExtension([{ type: "dns", value: name }]),
      ...(usage ? [new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage[usage]])] : []),
      ...(hasKeyIds ? keyIds : []),
    ],
  });
  const cert = `${certificate.toString("pem").trimEnd()}\n`;
  const key = KeyObject.from(privateKey).export({ format: "pem", type: "pkcs8" }).toString();
  return { name, cert, chain: cert + (by?.chain ?? ""), key, signingKey: privateKey };
}

function publicKeyOf(privateKey: webcrypto.CryptoKey): x509.PublicKey {
  const key = createPublicKey(KeyObject.from(privateKey));
  return new x509.PublicKey(key.export({ format: "der", type: "spki" }));
}
