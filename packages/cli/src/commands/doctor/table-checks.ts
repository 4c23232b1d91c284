import { NEARLY_FULL_RATIO } from "@caucus/node";
import { ok, problem, type Verdict } from "./finding.ts";
import type { Scrape } from "./survey.ts";

/** N241: judges each table once, by the node on which it is fullest. */
export function checkTables(scrapes: readonly Scrape[]): Verdict[] {
  const ratios = scrapes
    .flatMap((metrics) => [
      ...metrics.byLabel("caucus_table_usage_ratio"),
      ...metrics
        .byLabel("caucus_gossip_table_usage_ratio")
        .map(([, ratio]) => ["gossip", ratio] as const),
    ])
    .sort((a, b) => a[1] - b[1]);
  const full = [...new Map(ratios)].filter(([, ratio]) => ratio > NEARLY_FULL_RATIO);
  if (full.length === 0) return ratios.length === 0 ? [] : [ok("no table is nearly full")];
  return full.map(([table, ratio]) =>
    problem(
      `the table ${table} is ${Math.floor(100 * ratio)}% full`,
      "see CaucusTableNearlyFull in docs/operating/runbook.md",
    ),
  );
}
