import assert from "node:assert/strict";
import { CAUCUS_BIN } from "@caucus/cli/internal";
import { run, textOf } from "../testing/programs.ts";

/** The blocks of commands below a heading of a page in `docs`, up to the next heading. */
export function recipesOf(page: string, heading: string): readonly string[] {
  const [, section = ""] = textOf(`docs/${page}`).split(`# ${heading}\n`);
  const blocks = section.split(/^#+ /m)[0]?.matchAll(/```sh\n(.*?)```/gs) ?? [];
  const recipes = Array.from(blocks, ([, recipe = ""]) => recipe);
  assert.ok(recipes.length > 0, `${page} has no commands below "${heading}"`);
  return recipes;
}

/** Runs the first of those blocks in `folder`, and answers each question with y. */
export function runRecipe(
  page: string,
  heading: string,
  folder: string,
  variables: Readonly<Record<string, string | number>>,
): Promise<string> {
  const script = [
    'exec 2>&1; cd "$0"; export XDG_STATE_HOME=$0 CAUCUS_TIMEOUT_MS=60000',
    ...Object.entries(variables).map(([name, value]) => `export ${name}=${value}`),
    `caucus() { "${process.execPath}" "${CAUCUS_BIN}" "$@" <<<y; }`,
    recipesOf(page, heading)[0],
  ];
  return run("bash", "-eo", "pipefail", "-c", script.join("\n"), folder);
}
