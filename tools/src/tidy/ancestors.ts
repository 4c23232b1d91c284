import { lineAt } from "./masked-source.ts";
import type { Problem, Repository } from "./repository.ts";

const LIST = "tools/src/tidy/ancestors.txt";

/** Each promise in ancestors.txt is mentioned by a test, and each that a test mentions is listed once. */
export function ancestors(repository: Repository): Problem[] {
  const list = repository.text(LIST) ?? "";
  const tests = repository
    .withEnding(".test.ts")
    .filter((path) => !path.startsWith("tools/"))
    .map((path) => repository.text(path))
    .join("\n");
  const unlisted = new Set(tests.match(/\bS\d-\d\d\b/g));
  const ranges = [...tests.matchAll(/\b(S\d-\d\d) to (S\d-\d\d)\b/g)];
  const listed = new Set<string>();
  const problems: Problem[] = [];
  for (const { 0: text, 1: id = "", index } of list.matchAll(/^(S\d-\d\d) .*/gm)) {
    const line = lineAt(list, index);
    const isInRange = ranges.some(([, first = "", last = ""]) => first <= id && id <= last);
    if (listed.has(id)) problems.push({ path: LIST, line, message: `${id} is listed twice` });
    else if (!unlisted.delete(id) && !isInRange && !text.includes(" | no test: ")) {
      problems.push({ path: LIST, line, message: `no test mentions ${id}` });
    }
    listed.add(id);
  }
  return [...problems, ...[...unlisted].map((id) => ({ path: LIST, message: `${id} is missing` }))];
}
