export type { AuditLevel } from "./audit/audit-config.ts";
export type { KeptHead } from "./audit/audit-line.ts";
export { type AuditEvent, AuditLog, type AuditOptions } from "./audit/audit-log.ts";
export { HeadKeeper } from "./audit/head-keeper.ts";
export { lastAuditLine } from "./audit/read-audit.ts";
export { verifyAudit } from "./audit/verify-audit.ts";
export {
  authorityBundle,
  authorityPin,
  type CertifiedKey,
  CLUSTER_SERVER_NAME,
  issueCertificate,
  type RootCredentials,
  rootCredentials,
} from "./certificates/authority.ts";
export { checkCertifiedKey, parseCertificates } from "./certificates/own-certificates.ts";
export { parseRevocationLists } from "./certificates/revocation-list.ts";
export { JWT_REFUSALS, type JwtRefusal } from "./credentials/jwt-config.ts";
export { type JwtKey, parseJwtKeys } from "./credentials/jwt-keys.ts";
export type { VerifiedJwt } from "./credentials/jwt-rules.ts";
export { type JwtOptions, JwtVerifier } from "./credentials/jwt-verifier.ts";
export { type Claims, type LoginRules, verifyLogin } from "./credentials/login-jwt.ts";
export { bcryptProblem, hashForEtcd, hashPassword, isPasswordOf } from "./credentials/password.ts";
export { createSignInToken, readSignInToken } from "./credentials/sign-in-token.ts";
export { createToken, parseToken } from "./credentials/token.ts";
export { AGENT_PROOF_HEADER, agentProofOf, isAgentProof } from "./secrets/agent-proof.ts";
export {
  createInvitation,
  type Invitation,
  parseInvitation,
  verifyInvitationCode,
} from "./secrets/invitation.ts";
export { type ClusterSecret, createSecret, formatKeyId, type Secret } from "./secrets/secret.ts";
export { parseSecretRing, type SecretRing } from "./secrets/secret-ring.ts";
export { NodeSecurity, type NodeSecurityOptions } from "./tls/node-security.ts";
export type { SecurityMaterial, SecurityMode } from "./tls/security-material.ts";
export { beginsTls, HANDSHAKE_MS, identityOf } from "./tls/tls-acceptor.ts";
export { type TlsIdentity, type TlsRefusal, whyNotMember } from "./tls/tls-identity.ts";
