/**
 * docs/internal/ancestors.md numbers what the five systems that Caucus grew from promised, and
 * names the tests that prove each promise here. This rule checks that no number is missing, and
 * that each named test exists and mentions it.
 */
import { lineAt } from "./masked-source.ts";
import type { Problem, Repository } from "./repository.ts";

const MAP = "docs/internal/ancestors.md";

/** The line numbers of the list, by ancestor; `a-b` is an inclusive range. */
export const ANCESTOR_LINES: Readonly<Record<string, string>> = {
  S0: "01-04 10-19 20-27 30-36 40-46 50-55 60-62 70-75 80 81",
  S1: "01-05 10-13 20-29 30-33 40 50-57",
  S2: "01-07 10-17 20-29 30-34 40",
  S3: "01-06 10-17 20-29 30-34 40-46 50-54 60-63 70-77 80 81",
  S4: "01-03 10-13 20-29 30-34",
};

interface AncestorLine {
  readonly id: string;
  readonly line: number;
  /** The last column of the table. */
  readonly shown: string;
}

export function ancestors(repository: Repository): Problem[] {
  const text = repository.text(MAP);
  if (text === undefined) return [];
  const lines = readAncestorLines(text);
  const problems = lines.flatMap((line) => checkLine(repository, line));
  const counts = new Map<string, number>();
  for (const { id } of lines) counts.set(id, (counts.get(id) ?? 0) + 1);
  const known = new Set(
    Object.entries(ANCESTOR_LINES).flatMap(([ancestor, spans]) => expand(ancestor, spans)),
  );
  for (const id of known) {
    const count = counts.get(id) ?? 0;
    if (count !== 1) {
      const message = count === 0 ? `${id} is missing` : `${id} is listed ${count} times`;
      problems.push({ path: MAP, message });
    }
  }
  for (const { id, line } of lines) {
    if (!known.has(id))
      problems.push({ path: MAP, line, message: `${id} is no line of an ancestor` });
  }
  return problems;
}

/** Reads rows like `| S0-10 | what | \`test\` |`. The last column may also be `no test: …`. */
function readAncestorLines(text: string): AncestorLine[] {
  return [...text.matchAll(/^\| (S\d-\d\d) \|[^|]*\|([^|]*)\|$/gm)].map((match) => ({
    id: match[1] as string,
    line: lineAt(text, match.index),
    shown: (match[2] as string).trim(),
  }));
}

function checkLine(repository: Repository, { id, line, shown }: AncestorLine): Problem[] {
  const problem = (message: string): Problem => ({ path: MAP, line, message: `${id}: ${message}` });
  if (/^no test: ./.test(shown)) return [];
  const names = [...shown.matchAll(/`([^`]+)`/g)].map((match) => match[1] as string);
  if (names.length === 0) return [problem("names no test, and does not say `no test:`")];
  return names.flatMap((name) => {
    const text = repository.text(name);
    if (text === undefined) return [problem(`no file ${name}`)];
    if (!name.endsWith(".test.ts")) return [problem(`${name} is no test`)];
    return mentions(text, id) ? [] : [problem(`${name} does not mention it`)];
  });
}

/** Finds the id itself, or a range that contains it, like `S0-21 to S0-27`. */
function mentions(text: string, id: string): boolean {
  if (text.includes(id)) return true;
  const ranges = text.matchAll(/\b(S\d-\d\d) to (S\d-\d\d)\b/g);
  return [...ranges].some(([, first = "", last = ""]) => first <= id && id <= last);
}

function expand(ancestor: string, spans: string): string[] {
  return spans.split(" ").flatMap((span) => {
    const [first, last = first] = span.split("-").map(Number) as [number, number?];
    return Array.from({ length: last - first + 1 }, (_, offset) =>
      [ancestor, String(first + offset).padStart(2, "0")].join("-"),
    );
  });
}
