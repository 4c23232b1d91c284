/** What a revert does about each key that differs from its past. */
import type { TxnOperationBody } from "@caucus/api";
import type { ListEntry } from "@caucus/client";
import { type Difference, type KeyName, keyText, transitionText } from "./differences.ts";

export interface Step extends KeyName {
  readonly action: "create" | "overwrite" | "delete" | "leave";
  /** How the value changes, or why the key is left. */
  readonly detail: string;
  /** What the key must still have; 0 if it did not exist. */
  readonly modRevision: number;
  readonly put?: Pick<ListEntry, "encoding" | "flags" | "value"> | undefined;
}

/** Consul's clients mark locks and semaphores so. A semaphore's key lists its holders, but has none itself. */
const LOCK_FLAGS: readonly (string | undefined)[] = [
  `${0x2ddccbc058a50c18n}`,
  `${0xe0f69a2baa414de0n}`,
];

export function stepOf({ after: present, before: past, key, keyEncoding }: Difference): Step {
  const seen = { key, keyEncoding, modRevision: present?.modRevision ?? 0 };
  const why = whyLeft(present, "has") ?? whyLeft(past, "had");
  if (why !== undefined) return { action: "leave", ...seen, detail: why };
  const detail = transitionText(present, past);
  if (past === undefined) return { action: "delete", ...seen, detail };
  const put = { value: past.value, encoding: past.encoding, flags: past.flags };
  return { action: present ? "overwrite" : "create", ...seen, detail, put };
}

/** The claims to our locks and to etcd's are keys with a lease. */
function whyLeft(entry: ListEntry | undefined, verb: string): string | undefined {
  if (entry?.lease !== undefined) return `it ${verb} a lease`;
  if (entry?.holder !== undefined) return `it ${verb} a session of Consul as its holder`;
  return LOCK_FLAGS.includes(entry?.flags) ? `it ${verb} the flags of a lock of Consul` : undefined;
}

export function stepText(step: Step): string {
  return `${step.action.padEnd(9)}  ${keyText(step)}  ${step.detail}`;
}

/** Each key has a condition of its own, so that a busy one does not hold back the others. */
export function operationOf({
  key,
  keyEncoding = "utf-8",
  modRevision,
  put,
}: Step): TxnOperationBody {
  const name = { key, key_encoding: keyEncoding };
  const conditions = [{ ...name, mod_revision: modRevision }];
  // JSON would take six bytes for a control character, and a large value would no longer fit.
  const value = put && {
    value: Buffer.from(put.value, put.encoding).toString("base64"),
    encoding: "base64",
    flags: put.flags,
  };
  return {
    op: "txn",
    txn: { conditions, success: [{ op: put ? "put" : "delete", ...name, ...value }] },
  };
}
