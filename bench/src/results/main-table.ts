/** The parts of docs/performance.md that are generated. */
import { tableOf } from "./page-tables.ts";
import { type Part, type Results, ratioOf, rounded, runsOf } from "./results.ts";

/** The row's name on the page, its part, and how its name begins there: beside etcd, and beside Consul. */
type Row = readonly [name: string, part: Part, ofEtcd: string | undefined, ofConsul?: string];

function ofBoth(name: string, row: string): Row {
  return [name, "wide", `${row} grpc`, `${row} consul`];
}

const ROWS: readonly Row[] = [
  ofBoth("time of puts, small", "keys put small"),
  ofBoth("time of puts, large", "keys put large"),
  ofBoth("time of gets, small", "keys get small"),
  ofBoth("time of gets, large", "keys get large"),
  ofBoth("time of a range's first list, large", "ranges list-first large"),
  ofBoth("time to list 50,000 keys again", "50k list-again pinned"),
  ofBoth("time to delete a range, large", "ranges delete-range large"),
  ofBoth(
    "time of transactions with a range and puts, large",
    "transactions txn-range-and-puts large",
  ),
  [
    "time of many watches or blocking queries of one key, large",
    "wide",
    "watches watch-fan-out large grpc",
    "watches blocking-key large consul",
  ],
  ["time to list healthy instances, large", "wide", undefined, "discovery health large consul"],
  ["time of DNS lookups of SRV records, large", "wide", undefined, "discovery dns-srv large dns"],
  [
    "time of a put at a follower, with members 10 ms apart",
    "apart",
    "a put at a follower, quiet, 10 ms",
  ],
  ["time from kill -9 of the leader to the next put", "rest", "from kill -9"],
  ["memory of a small store at rest", "rest", "memory of the largest node at rest"],
  ["peak memory with 2 GB of values", "large", "peak memory, MB"],
];

export function mainTable(results: Results): string {
  const rows = ROWS.map(([name, part, ofEtcd, ofConsul]) => [
    name,
    ...[ofEtcd, ofConsul].map((row) => (row ? rounded(ratioOf(runsOf(results, part, row))) : "")),
  ]);
  return tableOf(["Caucus's", "÷ etcd's", "÷ Consul's"], rows);
}

export function systemsLine({ conditions: { machine, systems } }: Results): string {
  return `Measured with ${new Intl.ListFormat("en-GB").format(systems)}, on ${machine}.`;
}
