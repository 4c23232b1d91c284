import { encodeUtf8 } from "@caucus/base";
import { prefixEnd, visitRecordSizes } from "@caucus/kv";
import { folderEnd, keyText } from "../api/load-folders.ts";
import type { KeyUsage, UsageQuery, UsageRow } from "../api/load-reports.ts";
import type { ReadTask } from "../runtime/readers.ts";

/** N250: sums keys and history by prefix. Its memory depends on `limit`, and not on the number of prefixes. */
export const SUM_USAGE: ReadTask<UsageQuery, KeyUsage> = {
  module: import.meta.url,
  name: "SUM_USAGE",
  *run(state, { depth, limit, prefix }) {
    const [from, total] = [encodeUtf8(prefix), emptyRow(prefix)];
    const rows = new Map<string, UsageRow>();
    const bySize = (): UsageRow[] =>
      [...rows.values()].sort((a, b) => b.bytes + b.historyBytes - a.bytes - a.historyBytes);
    yield* visitRecordSizes(state, { from, to: prefixEnd(from) }, (key, bytes, isPast) => {
      const text = keyText(key);
      let end = prefix.length;
      for (let level = 0; level < depth; level++) end = folderEnd(text, end);
      const name = text.slice(0, end);
      const row = rows.get(name) ?? emptyRow(name);
      rows.set(name, row);
      add(row, bytes, isPast);
      add(total, bytes, isPast);
      if (rows.size <= 2 * (limit + depth)) return;
      // Keys come in order, so only the folders above this key can still grow.
      for (const small of bySize().slice(limit))
        if (!name.startsWith(small.prefix)) rows.delete(small.prefix);
    });
    return { total, prefixes: bySize().slice(0, limit) };
  },
};

function emptyRow(prefix: string): UsageRow {
  return { prefix, keys: 0, bytes: 0, versions: 0, historyBytes: 0 };
}

function add(row: UsageRow, bytes: number, isPast: boolean): void {
  row[isPast ? "versions" : "keys"]++;
  row[isPast ? "historyBytes" : "bytes"] += bytes;
}
