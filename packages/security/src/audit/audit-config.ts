import type { NumberOptions } from "@caucus/base";

/** Which permitted requests are recorded. Each level includes those before it. */
export const AUDIT_LEVELS = ["admin", "writes", "reads"] as const;

export type AuditLevel = (typeof AUDIT_LEVELS)[number];

export interface AuditLimits {
  /** A new file is begun at this size. */
  readonly auditFileBytesMax: number;
  /** A new file is begun at this age. */
  readonly auditFileAgeMsMax: number;
  /** How many full files are kept. */
  readonly auditFilesMax: number;
  /** How much may wait for the disk. */
  readonly auditQueueBytesMax: number;
  /** How often the head of the chain is stored in the cluster. */
  readonly auditHeadMs: number;
}

const MIB = 1_024 * 1_024;

export const AUDIT_OPTIONS: NumberOptions<AuditLimits> = {
  auditFileBytesMax: { default: 64 * MIB, unit: "bytes" },
  auditFileAgeMsMax: { default: 7 * 86_400_000, unit: "ms" },
  auditFilesMax: { default: 30, max: 100_000 },
  auditQueueBytesMax: { default: 8 * MIB, min: 4_096, max: 256 * MIB, unit: "bytes" },
  auditHeadMs: { default: 60_000, min: 10, max: 3_600_000, unit: "ms" },
};
