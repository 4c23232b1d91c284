import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { CAUCUS_BIN } from "@caucus/cli/internal";
import { run } from "../testing/programs.ts";

const PAGE = readFileSync(new URL("../../../docs/operating/backups.md", import.meta.url), "utf8");

/** Runs the commands below a heading of the manual's page in `folder`, and answers each question with y. */
export function runRecipe(
  heading: string,
  folder: string,
  variables: Readonly<Record<string, string | number>>,
): Promise<string> {
  const recipe = /```sh\n(.*?)```/s.exec(PAGE.split(`### ${heading}\n`)[1] ?? "")?.[1];
  assert.ok(recipe !== undefined, `the manual has no recipe "${heading}"`);
  const script = [
    'exec 2>&1; cd "$0"; export XDG_STATE_HOME=$0 CAUCUS_TIMEOUT_MS=60000',
    ...Object.entries(variables).map(([name, value]) => `export ${name}=${value}`),
    `caucus() { "${process.execPath}" "${CAUCUS_BIN}" "$@" <<<y; }`,
    recipe,
  ];
  return run("bash", "-eo", "pipefail", "-c", script.join("\n"), folder);
}
