import { resolve } from "node:path";
import { CaucusError, pickDeclared } from "@caucus/base";
import { declared, type OptionSchema } from "@caucus/cli-base/internal";
import type { AuditOptions } from "@caucus/security";
import {
  AUDIT_LEVELS,
  AUDIT_OPTIONS,
  type AuditLevel,
  type AuditLimits,
} from "@caucus/security/defaults";

/** The flags of `caucus node` for its audit log. */
export interface AuditFlags extends AuditLimits {
  readonly auditFile: string | undefined;
  readonly auditLevel: AuditLevel;
  readonly auditRequired: boolean;
}

export const AUDIT_SCHEMA: OptionSchema<AuditFlags> = {
  auditFile: {
    type: "path",
    placeholder: "FILE",
    defaultText: "no audit log",
    doc: "Records who did what through this member, as JSON lines. Each member needs its own file.",
  },
  auditLevel: {
    type: "choice",
    choices: AUDIT_LEVELS,
    default: "admin",
    doc: "admin records refusals and administration. writes adds all writes, and reads adds reads too.",
  },
  auditRequired: {
    type: "flag",
    doc: "Refuses administration with 503 unless its line is on the disk first. Keys are always served.",
  },
  auditFileBytesMax: declared(AUDIT_OPTIONS.auditFileBytesMax, "Begins a new file at this size."),
  auditFileAgeMsMax: declared(AUDIT_OPTIONS.auditFileAgeMsMax, "Begins a new file at this age."),
  auditFilesMax: declared(
    AUDIT_OPTIONS.auditFilesMax,
    "How many full files are kept; older ones are deleted.",
  ),
  auditQueueBytesMax: declared(
    AUDIT_OPTIONS.auditQueueBytesMax,
    "How much may wait for the disk. Further events are only counted.",
  ),
  auditHeadMs: declared(
    AUDIT_OPTIONS.auditHeadMs,
    "How often the hash of the last line is stored in the cluster.",
  ),
};

export interface AuditSettings extends AuditOptions {
  readonly isRequired: boolean;
}

/** Throws CaucusError `invalid_argument`. */
export function auditSettings(flags: AuditFlags): AuditSettings | undefined {
  const { auditFile, auditLevel: level, auditRequired: isRequired } = flags;
  if (auditFile !== undefined) {
    return { ...pickDeclared(AUDIT_OPTIONS, flags), file: resolve(auditFile), level, isRequired };
  }
  if (!isRequired && level === "admin") return undefined;
  throw new CaucusError("invalid_argument", "--audit-required and --audit-level need --audit-file");
}
