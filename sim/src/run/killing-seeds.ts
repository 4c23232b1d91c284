/**
 * The seed that last caught each mutant, by its name, unless that was seed 1. It is only tried first:
 * if the code has changed and it catches nothing, the search begins at seed 1 as usual.
 */
import { readFileSync, writeFileSync } from "node:fs";

const FILE = new URL("../../killing-seeds.json", import.meta.url);

export function readKillingSeeds(): Map<string, number> {
  return new Map(Object.entries(JSON.parse(readFileSync(FILE, "utf8")) as Record<string, number>));
}

export function recordKillingSeed(name: string, seed: number): void {
  const seeds = [...readKillingSeeds().set(name, seed)].filter(([, each]) => each > 1);
  seeds.sort(([left], [right]) => (left < right ? -1 : 1));
  writeFileSync(FILE, `${JSON.stringify(Object.fromEntries(seeds), undefined, 2)}\n`);
}
