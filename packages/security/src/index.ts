export type {
  CertificateRequest,
  CertifiedKey,
  RootCredentials,
} from "./certificates/authority.ts";
export {
  authorityBundle,
  authorityPin,
  CLUSTER_SERVER_NAME,
  issueCertificate,
  rootCredentials,
} from "./certificates/authority.ts";
export type { AgentSecret, ClusterSecret, Secret } from "./secrets/secret.ts";
export { createSecret, formatKeyId } from "./secrets/secret.ts";
export { parseSecretRing, type SecretRing } from "./secrets/secret-ring.ts";
