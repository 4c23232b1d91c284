/** What flags need to know, without loading anything else. */
export {
  AUDIT_LEVELS,
  AUDIT_OPTIONS,
  type AuditLevel,
  type AuditLimits,
} from "./audit/audit-config.ts";
export {
  JWT_ALGORITHMS,
  JWT_OPTIONS,
  JWT_PUBLIC_ALGORITHMS,
  JWT_ROLES_CLAIM,
  type JwtAlgorithm,
  type JwtLimits,
} from "./credentials/jwt-config.ts";
