import type { NumberOptions } from "@caucus/base";

/** Which permitted requests are recorded. Each level includes those before it. */
export const AUDIT_LEVELS = ["admin", "writes", "reads"] as const;

export type AuditLevel = (typeof AUDIT_LEVELS)[number];

/** {@link AUDIT_OPTIONS} describes each. */
export interface AuditLimits {
  readonly auditFileBytesMax: number;
  readonly auditFileAgeMsMax: number;
  readonly auditFilesMax: number;
  readonly auditQueueBytesMax: number;
  readonly auditHeadMs: number;
}

const MIB = 1_024 * 1_024;

export const AUDIT_OPTIONS: NumberOptions<AuditLimits, keyof AuditLimits> = {
  auditFileBytesMax: {
    default: 64 * MIB,
    unit: "bytes",
    doc: "Rotates the audit log at this size.",
  },
  auditFileAgeMsMax: {
    default: 7 * 86_400_000,
    unit: "ms",
    doc: "Rotates the audit log at this age.",
  },
  auditFilesMax: {
    default: 30,
    max: 100_000,
    doc: "How many rotated audit logs are kept; older ones are deleted.",
  },
  auditQueueBytesMax: {
    default: 8 * MIB,
    min: 4_096,
    max: 256 * MIB,
    unit: "bytes",
    doc: "How many bytes of audit records may wait for the disk. Further records are dropped and counted.",
  },
  auditHeadMs: {
    default: 60_000,
    min: 10,
    max: 3_600_000,
    unit: "ms",
    doc: "How often the hash of the last audit record is stored in the cluster.",
  },
};
