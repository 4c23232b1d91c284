export type { AuditLevel } from "./audit/audit-config.ts";
export type { KeptHead } from "./audit/audit-line.ts";
export { type AuditEvent, AuditLog, type AuditOptions } from "./audit/audit-log.ts";
export { HeadKeeper } from "./audit/head-keeper.ts";
export { lastAuditLine } from "./audit/read-audit.ts";
export { verifyAudit } from "./audit/verify-audit.ts";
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
export { checkCertifiedKey, parseCertificates } from "./certificates/own-certificates.ts";
export { JWT_REFUSALS, type JwtRefusal } from "./credentials/jwt-config.ts";
export type { VerifiedJwt } from "./credentials/jwt-rules.ts";
export { type JwtOptions, type JwtVerdict, JwtVerifier } from "./credentials/jwt-verifier.ts";
export { createToken, type HashedToken, parseToken } from "./credentials/token.ts";
export {
  createInvitation,
  type Invitation,
  parseInvitation,
  verifyInvitationCode,
} from "./secrets/invitation.ts";
export type { AgentSecret, ClusterSecret, Secret } from "./secrets/secret.ts";
export { createSecret, formatKeyId } from "./secrets/secret.ts";
export { parseSecretRing, type SecretRing } from "./secrets/secret-ring.ts";
export { NodeSecurity, type NodeSecurityOptions } from "./tls/node-security.ts";
export type { SecurityMaterial, SecurityMode } from "./tls/security-material.ts";
export { beginsTls, HANDSHAKE_MS, identityOf } from "./tls/tls-acceptor.ts";
export { type TlsIdentity, type TlsRefusal, whyNotMember } from "./tls/tls-identity.ts";
