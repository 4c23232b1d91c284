import {
  type CertificateRequest,
  type CertifiedKey,
  DAY_MS,
  issueCertificate,
} from "../src/certificates/authority.ts";
import type { ClusterSecret } from "../src/secrets/secret.ts";

/** For servers and clients, valid for 90 days. A second secret can stand in for an operator's CA. */
export function certificateFor(
  issuer: ClusterSecret,
  name: string,
  changes: Partial<CertificateRequest> = {},
): Promise<CertifiedKey> {
  return issueCertificate(issuer, {
    names: [name],
    usages: ["serverAuth", "clientAuth"],
    lifetimeMs: 90 * DAY_MS,
    ...changes,
  });
}
