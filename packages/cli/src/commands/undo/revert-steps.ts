/** What a revert does about each key that differs from its past. */

import type { TxnOperationBody } from "@caucus/api";
import { isFlagOfLock } from "@caucus/base";
import type { ListEntry } from "@caucus/client";
import { type Difference, type KeyName, keyText, transitionText } from "./differences.ts";
import type { Lasting } from "./key-source.ts";
import { readKubernetesObject } from "./kubernetes-object.ts";
import { kubernetesRootOf } from "./kubernetes-place.ts";

export interface Step extends KeyName {
  readonly action: "create" | "overwrite" | "delete" | "leave";
  /** How the value changes, or why the key is left. */
  readonly detail: string;
  /** What the key must still have; 0 if it did not exist. */
  readonly modRevision: number;
  readonly put?: Pick<ListEntry, "encoding" | "flags" | "value"> | undefined;
  /** Marks a key that is left although it was permanent, so that the revert falls short. */
  readonly wasPermanent?: true | undefined;
  /** Set if only the present value shows that the key belongs to a Kubernetes. */
  readonly kubernetesRoot?: string | undefined;
}

/** Undefined if only a holder has gone, which no revert brings back. */
export async function stepOf(
  { after: present, before: past, key, keyEncoding }: Difference,
  lasts: { readonly past: Lasting; readonly present: Lasting },
): Promise<Step | undefined> {
  const seen = { key, keyEncoding, modRevision: present?.modRevision ?? 0 };
  const put = past && { value: past.value, encoding: past.encoding, flags: past.flags };
  const wasPermanent = past !== undefined && !isFlagOfLock(past.flags) && (await lasts.past(past));
  const why = whyLeft(present, "has") ?? (wasPermanent ? undefined : whyLeft(past, "had"));
  if (why !== undefined) {
    const isIntact = present && hasValue(present, put) && (await lasts.present(present));
    const short = wasPermanent && !isIntact;
    const detail = short ? `${why}, so its permanent value is not restored` : why;
    return { action: "leave", ...seen, detail, wasPermanent: short || undefined };
  }
  if (hasValue(present, put)) return undefined;
  const detail = transitionText(present, past && { ...past, holder: undefined });
  const kubernetesRoot =
    rootOf(key, put) === undefined && present !== undefined ? rootOf(key, present) : undefined;
  if (put === undefined) return { action: "delete", ...seen, detail, kubernetesRoot };
  return { action: present ? "overwrite" : "create", ...seen, detail, put, kubernetesRoot };
}

/** What `--only-missing` makes of a step. An object of Kubernetes is as good as missing once its deletion has begun. */
export function sparingStep(step: Step, { after, before, key }: Difference): Step | undefined {
  if (before === undefined) return undefined;
  if (after === undefined) return step;
  if (step.action === "overwrite" && rootOfStep(step) !== undefined) {
    const [past, present] = [before, after].map(({ encoding, value }) =>
      readKubernetesObject(Buffer.from(value, encoding), key),
    );
    if (present?.isTerminating && present.uid === past?.uid) return step;
  }
  const { keyEncoding, modRevision } = step;
  const detail = "it has changed, but is not missing";
  return { action: "leave", key, keyEncoding, modRevision, detail };
}

/** The prefix of the Kubernetes that the key belongs to, if it does. */
export function rootOfStep({ key, kubernetesRoot, put }: Step): string | undefined {
  return kubernetesRoot ?? rootOf(key, put);
}

function rootOf(key: string, side: Step["put"]): string | undefined {
  if (!key.startsWith("/")) return undefined;
  return kubernetesRootOf(key, side && Buffer.from(side.value, side.encoding));
}

/** Whether a key has this value and these flags, or both are missing. */
export function hasValue(entry: ListEntry | undefined, put: Step["put"]): boolean {
  return (["value", "encoding", "flags"] as const).every(
    (field) => entry?.[field] === put?.[field],
  );
}

/** The claims to our locks and to etcd's are keys with a lease. */
function whyLeft(entry: ListEntry | undefined, verb: string): string | undefined {
  if (entry?.lease !== undefined) return `it ${verb} a lease`;
  if (entry?.holder !== undefined) return `it ${verb} a session of Consul as its holder`;
  return isFlagOfLock(entry?.flags) ? `it ${verb} the flags of a lock of Consul` : undefined;
}

export function valueOfStep({ put }: Step): Buffer | undefined {
  return put && Buffer.from(put.value, put.encoding);
}

/** The detail of a key that is left gives a reason, and no value. */
export function withoutValues(step: Step): Step {
  const detail = step.action === "leave" ? step.detail : "(values not shown)";
  return { ...step, detail, put: undefined };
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
