/** OpenSSL refuses weak certificates, but Node.js reports no more than "UNSPECIFIED", so we look ourselves. */
import type { X509Certificate } from "node:crypto";

/** What the default security level of OpenSSL demands in Node.js. */
const RSA_BITS_MIN = 2_048;

/** The digests of weak signature algorithms, by OpenSSL's name for the algorithm. */
const WEAK_DIGESTS: ReadonlyMap<string | undefined, string> = new Map([
  ["md5WithRSAEncryption", "MD5"],
  ["sha1WithRSAEncryption", "SHA-1"],
  ["ecdsa-with-SHA1", "SHA-1"],
]);

/** What is weak about a certificate, which comes first in `chain`, and its CAs. Each continues "the certificate". */
export function weaknessesOf(chain: readonly X509Certificate[]): string[] {
  const found = chain.flatMap((certificate, at) => {
    const has = at === 0 ? "has" : "has a CA with";
    const bits = certificate.publicKey.asymmetricKeyDetails?.modulusLength ?? RSA_BITS_MIN;
    const digest = WEAK_DIGESTS.get(certificate.signatureAlgorithm);
    // Nobody verifies the signature of a root.
    const isVerified = certificate.subject !== certificate.issuer;
    return [
      ...(bits < RSA_BITS_MIN
        ? [`${has} a key of ${bits} bits, where TLS needs ${RSA_BITS_MIN}`]
        : []),
      ...(digest && isVerified
        ? [`${has} a signature with ${digest}, where TLS needs SHA-256`]
        : []),
    ];
  });
  return [...new Set(found)];
}
