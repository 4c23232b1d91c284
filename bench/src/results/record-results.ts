import { randomInt } from "node:crypto";
import { writeFileSync } from "node:fs";
import { availableParallelism, cpus } from "node:os";
import { isDeepStrictEqual, parseArgs } from "node:util";
import { etcdVersion, installed } from "@caucus/base/testing";
import { benchLarge } from "../large-store/large-bench.ts";
import { benchHeavy } from "../lists/heavy-bench.ts";
import { usageError } from "../product/product-options.ts";
import { benchRoundTrips } from "../round-trips/round-trips-bench.ts";
import { readRows } from "../runs/fresh-runs.ts";
import { hasCachedCode } from "../small-cluster/footprint-bench.ts";
import { benchRest } from "../small-cluster/rest-bench.ts";
import { ownName } from "../systems/caucus-system.ts";
import { consulName } from "../systems/consul-system.ts";
import { benchWide } from "../wide/wide-bench.ts";
import { COMMANDS, type Conditions, type Part, RESULTS_FILE, readResults } from "./results.ts";

const BENCHES = {
  heavy: benchHeavy,
  large: benchLarge,
  rest: benchRest,
  "round-trips": benchRoundTrips,
  wide: benchWide,
} as const;

/** `npm run bench record [PART …]`. Parts of another machine or release are dropped, so that the page mixes none. */
export async function recordResults(args: readonly string[]): Promise<void> {
  const { positionals } = parseArgs({ args: [...args], allowPositionals: true });
  const wanted = readRows(
    Object.keys(COMMANDS) as Part[],
    positionals.join() || undefined,
    "parts",
  );
  const [conditions, before] = [await readConditions(), readResults()];
  const parts = isDeepStrictEqual(conditions, before.conditions) ? { ...before.parts } : {};
  const shorten = (_: string, value: unknown): unknown =>
    typeof value === "number" ? Number(value.toPrecision(4)) : value;
  for (const part of wanted) {
    const command = COMMANDS[part] + (part === "wide" ? ` --seed ${randomInt(1_000_000)}` : "");
    const [name, ...options] = command.split(" ");
    const rows = await BENCHES[name as keyof typeof BENCHES](options);
    if (Object.values(rows).flat(2).some(Number.isNaN))
      throw new Error(`a row of "${command}" has failed, so that is not recorded`);
    parts[part] = { command, rows };
    writeFileSync(RESULTS_FILE, JSON.stringify({ conditions, parts }, shorten, 2));
  }
  console.log("wrote bench/results.json; npm run fix puts it into the pages");
}

async function readConditions(): Promise<Conditions> {
  const etcd = await etcdVersion();
  if (etcd === undefined || installed("consul") === undefined)
    throw usageError("the results are ratios, so etcd and consul must be on the PATH");
  return {
    machine: `${availableParallelism()} cores of ${cpus()[0]?.model}`,
    node: process.versions.node,
    hasCachedCode: hasCachedCode(),
    systems: [ownName(), `etcd ${etcd}`, consulName()],
  };
}
