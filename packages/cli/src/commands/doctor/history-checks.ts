/** What a node's metrics say about the disk space that the history takes, or may take. */
import { historyAdvice } from "@caucus/node";
import { type Verdict, warning } from "./finding.ts";
import type { Scrape } from "./survey.ts";

const MIB: number = 2 ** 20;

/** N342: undefined unless the history is what fills the node's database. */
export function adviceOnHistory(metrics: Scrape): string | undefined {
  return historyAdvice({
    historyBytes: metrics.value("caucus_kv_history_bytes") ?? 0,
    databaseBytes: metrics.value("caucus_storage_disk_bytes") ?? Infinity,
    revision: metrics.value("caucus_kv_revision") ?? 0,
  });
}

/** N341: only the default retention yields to a small disk. */
export function checkRetention({ metrics }: { readonly metrics: Scrape }): Verdict[] {
  const value = (name: string): number => metrics.value(`caucus_${name}`) ?? Number.NaN;
  const [bytesMax, historyBytes] = [value("kv_chosen_history_bytes"), value("kv_history_bytes")];
  // A reserve that is not whole will take the rest from the free space.
  const missingBytes = value("disk_reserve_target_bytes") - value("disk_reserve_bytes");
  const freeBytes = Math.max(0, value("disk_free_bytes") - missingBytes);
  const roomBytes = historyBytes + freeBytes;
  // A default retention and a node without a disk give NaN, for which nothing is too large.
  const isTooLarge = bytesMax === 0 ? historyBytes > freeBytes : bytesMax > roomBytes;
  if (!isTooLarge) return [];
  const allowed = bytesMax === 0 ? "any size" : `${Math.ceil(bytesMax / MIB)} MiB`;
  // The other half is for the Raft log, and for what the engine has not given back yet.
  const fitting = Math.max(1, Math.floor(roomBytes / 2 / MIB)) * MIB;
  return [
    warning(
      `the chosen retention allows ${allowed} of history, but the disk has room for ${Math.floor(roomBytes / MIB)} MiB`,
      `add disk space, or run "caucus kv retention --bytes-max ${fitting}"; choosing one limit has also stored the defaults of the others`,
    ),
  ];
}
