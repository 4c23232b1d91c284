import { readdirSync } from "node:fs";

export const SCENARIOS: URL = new URL("../../scenarios/", import.meta.url);

/** Leaves out hidden files, such as Finder's `.DS_Store`. */
export function scenarioNames(): readonly string[] {
  return readdirSync(SCENARIOS).filter((name) => !name.startsWith("."));
}
