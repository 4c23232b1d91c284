/** An import goes through ordinary transactions, so that rights, quotas and fences hold. */
import type { TxnBody, TxnConditionBody, TxnOperationBody } from "@caucus/api";
import { ExitError } from "@caucus/cli-base";
import { type Keys, VALUE_BYTES_MAX, type WriteOptions } from "@caucus/client";
import type { ImportedKey, Unit } from "@caucus/migrate";
import type { KubernetesRoots } from "./into-kubernetes.ts";

/** A key takes up to three of the 1,024 conditions and operations of a transaction. */
export const BATCH_KEYS_MAX = 250;

export type Existing = "refuse" | "keep" | "overwrite";

/** A batch that is not full can take one more value of the largest size. */
export function isBatchFull(keys: number, bytes: number): boolean {
  return keys === BATCH_KEYS_MAX || bytes >= VALUE_BYTES_MAX / 2;
}

/** No batch has a key twice, which a transaction would refuse. A key of Kubernetes ends its batch. */
export async function* batchesOf(
  lines: AsyncIterable<ImportedKey>,
  kubernetes?: KubernetesRoots,
): AsyncGenerator<readonly ImportedKey[]> {
  const batch = new Map<string, ImportedKey>();
  let bytes = 0;
  let hasObject = false;
  for await (const line of lines) {
    const name = line.key.toString("latin1");
    if (isBatchFull(batch.size, bytes) || batch.has(name) || hasObject) {
      yield [...batch.values()];
      batch.clear();
      bytes = 0;
    }
    batch.set(name, line);
    hasObject = (await kubernetes?.has(line)) ?? false;
    bytes += line.key.length + line.value.length;
  }
  if (batch.size > 0) yield [...batch.values()];
}

export interface BatchOptions {
  readonly existing: Existing;
  readonly lock: WriteOptions["lock"];
  readonly unit: Unit;
}

/** Returns how many keys were kept as they are. */
export async function writeBatch(
  keys: Keys,
  batch: readonly ImportedKey[],
  { existing, lock, unit }: BatchOptions,
): Promise<number> {
  const { results, succeeded } = await keys
    .transaction(transactionOf(batch, existing))
    .commit({ lock });
  if (succeeded) return results.filter(({ txn }) => txn?.succeeded === false).length;
  throw existsAlready(batch[results.findIndex(({ count }) => count > 0)], unit);
}

export function existsAlready(found: ImportedKey | undefined, unit: Unit): ExitError {
  const which =
    found === undefined
      ? "a key"
      : `${unit} ${found.number}: the key ${JSON.stringify(found.key.toString())}`;
  return new ExitError(
    "conditionFailed",
    `${which} exists already; --existing keep skips such keys, and --existing overwrite replaces every one of them`,
  );
}

/** Whether each key exists. Changes nothing. */
export async function probeBatch(
  keys: Keys,
  batch: readonly ImportedKey[],
  { lock }: BatchOptions,
): Promise<readonly boolean[]> {
  const { results } = await keys.transaction({ success: batch.map(countOf) }).commit({ lock });
  return results.map(({ count }) => count > 0);
}

function keyOf({ key }: ImportedKey): { readonly key: string; readonly key_encoding: "base64" } {
  return { key: key.toString("base64"), key_encoding: "base64" };
}

function countOf(line: ImportedKey): TxnOperationBody {
  return { op: "get", ...keyOf(line), returns: "count" };
}

function transactionOf(batch: readonly ImportedKey[], existing: Existing): TxnBody {
  const isNew = (line: ImportedKey): TxnConditionBody => ({ ...keyOf(line), exists: false });
  const put = (line: ImportedKey): TxnOperationBody => ({
    op: "put",
    ...keyOf(line),
    value: line.value.toString("base64"),
    encoding: "base64",
    ...(line.flags === undefined ? {} : { flags: line.flags }),
  });
  switch (existing) {
    case "overwrite":
      return { success: batch.map(put) };
    case "keep":
      return {
        success: batch.map((line) => ({
          op: "txn",
          txn: { conditions: [isNew(line)], success: [put(line)] },
        })),
      };
    case "refuse":
      return {
        conditions: batch.map(isNew),
        success: batch.map(put),
        failure: batch.map(countOf),
      };
  }
}
