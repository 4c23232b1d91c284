/** Updates the scenarios to show what actually happens. Review the diff before you commit it. */
import { readFileSync, writeFileSync } from "node:fs";
import { SCENARIOS, scenarioNames } from "./folder.ts";
import { play } from "./play.ts";

for (const name of scenarioNames()) {
  const path = new URL(name, SCENARIOS);
  writeFileSync(path, play(readFileSync(path, "utf8")));
}
