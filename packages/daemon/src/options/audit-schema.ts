import { resolve } from "node:path";
import { type AnySchema, type FlagsOf, flagsOfTable, valuesOfTable } from "@caucus/cli-base";
import type { AuditOptions } from "@caucus/security";
import { AUDIT_LEVELS, AUDIT_OPTIONS } from "@caucus/security/defaults";

export const AUDIT_SCHEMA = {
  auditFile: {
    type: "path",
    placeholder: "FILE",
    defaultText: "no audit log",
    appliesTo: "member",
    doc: "Records who did what through this member, as JSON lines. Each member needs its own file.",
  },
  auditLevel: {
    type: "choice",
    choices: AUDIT_LEVELS,
    default: "admin",
    requires: ["auditFile"],
    doc: "What to record. admin records refused requests and administrative calls, writes adds all writes, and reads adds all reads too.",
  },
  auditRequired: {
    type: "flag",
    appliesTo: "member",
    requires: ["auditFile"],
    doc: "Refuses an administrative call with 503 unless its audit record is on disk first. Requests for keys are always served.",
  },
  ...flagsOfTable(AUDIT_OPTIONS),
} as const satisfies AnySchema;

export type AuditFlags = FlagsOf<typeof AUDIT_SCHEMA>;

export interface AuditSettings extends AuditOptions {
  readonly isRequired: boolean;
}

export function auditSettings(flags: AuditFlags): AuditSettings | undefined {
  const { auditFile, auditLevel: level, auditRequired: isRequired } = flags;
  if (auditFile === undefined) return undefined;
  return { ...valuesOfTable(AUDIT_OPTIONS, flags), file: resolve(auditFile), level, isRequired };
}
