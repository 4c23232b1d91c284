import { brokenLink } from "./markdown.ts";
import type { Problem, Repository } from "./repository.ts";

/** A URL is matched as a whole, so that the `docs` folder of another project is skipped. */
const URL_OR_PAGE = /https?:\/\/\S+|(?<![\w-])docs\/[\w/-]+\.md(?:#[\w-]+)?/g;
/** The tests of these rules invent pages. */
const RULE_TEST = /^tools\/src\/tidy\/.*\.test\.ts$/;

/** Each page and heading of the manual that code, a message or a deployment file names exists. */
export function docPaths(repository: Repository): Problem[] {
  const problems: Problem[] = [];
  for (const path of repository.paths) {
    if (path.endsWith(".md") || RULE_TEST.test(path)) continue;
    for (const [index, content] of (repository.text(path) ?? "").split("\n").entries()) {
      for (const [target] of content.matchAll(URL_OR_PAGE)) {
        // Such paths start at the root, like the links of the README.
        const message = brokenLink(repository, "README.md", target);
        if (message !== undefined) problems.push({ path, line: index + 1, message });
      }
    }
  }
  return problems;
}
