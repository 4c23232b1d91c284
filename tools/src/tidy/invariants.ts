/**
 * docs/spec numbers every invariant. This rule checks that a test or a checker of the simulator
 * mentions each, and that every number in the code is listed.
 */
import { lineAt } from "./masked-source.ts";
import type { Problem, Repository } from "./repository.ts";

interface Invariant {
  readonly id: string;
  readonly path: string;
  readonly line: number;
  /** The whole list item, as one line. */
  readonly text: string;
}

/** The prefix letters of docs/spec: one per package that holds invariants. */
const ID = "[RGKSTNHEVF]\\d+";
/** Tests, conformance suites, the simulator, and the assertions that it runs. */
const CHECKS = /^(?!tools\/)(sim\/|.*\/test(ing)?\/|.*(\.test|-invariants)\.ts$)/;

export function invariants(repository: Repository): Problem[] {
  const listed = repository
    .withEnding(".md")
    .filter((path) => path.startsWith("docs/spec/"))
    .flatMap((path) => readInvariants(path, repository.text(path) ?? ""));
  const tested = testedIds(repository);
  const ids = new Set<string>();
  const problems: Problem[] = [];
  for (const { id, path, line } of listed) {
    if (ids.has(id)) problems.push({ path, line, message: `${id} is listed twice` });
    ids.add(id);
    if (!tested.has(id)) problems.push({ path, line, message: `no test mentions ${id}` });
  }
  return [...problems, ...unknownIds(repository, ids)];
}

/** Items of the form `- **R3** What must hold.`. */
export function readInvariants(path: string, text: string): Invariant[] {
  const found: Invariant[] = [];
  const items = new RegExp(`^- \\*\\*(${ID})\\*\\*((?:(?!\\n\\s*\\n|\\n- |\\n#)[^])*)`, "gm");
  for (const match of text.matchAll(items)) {
    const line = lineAt(text, match.index);
    found.push({
      id: match[1] as string,
      path,
      line,
      text: (match[2] as string).replace(/\s+/g, " "),
    });
  }
  return found;
}

function testedIds(repository: Repository): ReadonlySet<string> {
  const tests = repository.withEnding(".ts").filter((path) => CHECKS.test(path));
  const id = new RegExp(`\\b${ID}\\b`, "g");
  return new Set(tests.flatMap((path) => repository.text(path)?.match(id) ?? []));
}

/** Finds ids in comments and strings, like `R3:`, that no document lists. */
function unknownIds(repository: Repository, ids: ReadonlySet<string>): Problem[] {
  const problems: Problem[] = [];
  for (const path of repository.withEnding(".ts")) {
    if (path.startsWith("tools/")) continue;
    const { text, code } = repository.source(path);
    for (const match of text.matchAll(new RegExp(`\\b(${ID}):`, "g"))) {
      const id = match[1] as string;
      if (code[match.index] !== " " || ids.has(id)) continue;
      const line = lineAt(text, match.index);
      problems.push({ path, line, message: `${id} is not listed in docs/spec` });
    }
  }
  return problems;
}
