/** Tests paste the manual's own blocks. As at a reader's prompt, the shell itself stops at no failure. */
import assert from "node:assert/strict";
import { installed } from "@caucus/base/testing";
import { CAUCUS_BIN } from "@caucus/cli/testing";
import { run, textOf } from "./programs.ts";

/** The blocks of commands below a heading of a page in `docs`, up to the next heading. */
export function recipesOf(page: string, heading: string): readonly string[] {
  const [, section = ""] = textOf(`docs/${page}`).split(`# ${heading}\n`);
  const blocks = section.split(/^#+ /m)[0]?.matchAll(/```sh\n(.*?)```/gs) ?? [];
  const recipes = Array.from(blocks, ([, recipe = ""]) => recipe);
  assert.ok(recipes.length > 0, `${page} has no commands below "${heading}"`);
  return recipes;
}

/** Runs a block in `folder`, and answers each question of `caucus` with y. */
export function paste(
  block: string | undefined,
  folder: string,
  variables: Readonly<Record<string, string | number>>,
): Promise<string> {
  const script = [
    'exec 2>&1; cd "$0"; export XDG_STATE_HOME=$0 CAUCUS_TIMEOUT_MS=60000',
    ...Object.entries(variables).map(([name, value]) => `export ${name}=${value}`),
    `caucus() { "${process.execPath}" "${CAUCUS_BIN}" "$@" <<<y; }`,
    `consul() { "${installed("consul")}" "$@"; }`,
    block ?? assert.fail("the page has no such block"),
  ];
  return run("bash", "-c", script.join("\n"), folder);
}

/** Pastes the first block below a heading. */
export function runRecipe(
  page: string,
  heading: string,
  folder: string,
  variables: Readonly<Record<string, string | number>>,
): Promise<string> {
  return paste(recipesOf(page, heading)[0], folder, variables);
}
