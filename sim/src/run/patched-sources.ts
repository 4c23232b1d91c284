/** Breaks the sources on purpose, as a process loads them. No file changes. */
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import type { Mutant } from "../kernel/mutant.ts";

const REPOSITORY = new URL("../../../", import.meta.url);

/** The `caucus` command that a mutant can reach, since it loads no bundle. */
export const UNBUNDLED_COMMAND: string = fileURLToPath(
  new URL("packages/cli/src/main.ts", REPOSITORY),
);

/**
 * The text of each patched file, by its URL.
 * @throws Error if a pattern does not occur exactly once
 */
export function patchedSources({ name, patches }: Mutant): ReadonlyMap<string, string> {
  const sources = new Map<string, string>();
  for (const { file, find, replace } of patches) {
    const url = new URL(file, REPOSITORY);
    const text = sources.get(url.href) ?? readFileSync(url, "utf8");
    const pattern = patternOf(find);
    const found = text.match(pattern)?.length ?? 0;
    if (found !== 1)
      throw new Error(`mutant "${name}" must match ${file} once, not ${found} times: ${find}`);
    sources.set(
      url.href,
      text.replace(pattern, () => replace),
    );
  }
  return sources;
}

/** Matches wherever the formatter breaks the lines, and adds a comma before a closing bracket. */
function patternOf(find: string): RegExp {
  const tokens = find.match(/[\w$#]+|\S/g) ?? [];
  const parts = tokens.map((token, at) => {
    const isClosing = at > 0 && /[)\]}]/.test(token);
    return `${isClosing ? "(?:,\\s*)?" : ""}${RegExp.escape(token)}`;
  });
  return new RegExp(parts.join("\\s*"), "g");
}

/** The options of Node.js with which a process and its threads run the mutant. Throws like {@link patchedSources}. */
export function nodeOptionsOf(mutant: Mutant): readonly string[] {
  patchedSources(mutant);
  const hook = new URL("patch-hook.ts", import.meta.url);
  hook.searchParams.set("patches", JSON.stringify(mutant.patches));
  return [`--import=${hook}`];
}
