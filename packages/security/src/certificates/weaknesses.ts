/** OpenSSL refuses weak certificates, but Node.js reports no more than "UNSPECIFIED", so we look ourselves. */
import type { X509Certificate } from "node:crypto";

/** From Node.js 24 on. Earlier ones take 1,024 bits. */
const RSA_BITS_MIN = 2_048;

/** The object ids of signature algorithms, in DER. Node.js 20 does not tell a certificate's algorithm. */
const WEAK_SIGNATURES = [
  ["MD5", "06092a864886f70d010104"],
  ["SHA-1", "06092a864886f70d010105"],
  ["SHA-1", "06072a8648ce3d0401"],
] as const;

/** What is weak about a certificate, which comes first in `chain`, and its CAs. Each continues "the certificate". */
export function weaknessesOf(chain: readonly X509Certificate[]): string[] {
  const found = chain.flatMap((certificate, at) => {
    const has = at === 0 ? "has" : "has a CA with";
    const bits = certificate.publicKey.asymmetricKeyDetails?.modulusLength ?? RSA_BITS_MIN;
    const [digest] = WEAK_SIGNATURES.find(([, id]) => certificate.raw.includes(id, 0, "hex")) ?? [];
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
