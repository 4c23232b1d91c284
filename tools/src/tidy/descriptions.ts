import type { Problem, Repository } from "./repository.ts";

const SHORT_LINES_MAX = 100;

/**
 * A source file of more than 100 lines says what it is, in a doc comment at its start or at the
 * export that has the name of the file. Tests don't need one, because their names say it.
 */
export function descriptions(repository: Repository): Problem[] {
  const paths = [".ts", ".mjs", ".js"].flatMap((ending) => repository.withEnding(ending));
  return paths
    .filter((path) => !path.includes("/generated/"))
    .flatMap((path) => {
      const text = (repository.text(path) ?? "").replace(/^#!.*\n/, "");
      if (text.startsWith("//")) {
        return [{ path, line: 1, message: "the first comment must be a doc comment, not //" }];
      }
      const isShort = text.split("\n").length - 1 <= SHORT_LINES_MAX;
      const isTest = path.endsWith(".test.ts");
      if (isShort || isTest || text.startsWith("/**") || describesNamesake(path, text)) return [];
      return [
        { path, line: 1, message: "the file must begin with a doc comment that describes it" },
      ];
    });
}

/** Whether `read-path.ts` has a doc comment at its export `ReadPath` or `readPath`. */
function describesNamesake(path: string, text: string): boolean {
  const name = path.replace(/^.*\/|\.\w+$/g, "").replaceAll("-", "");
  const kinds = "(async )?(class|function|interface|type|const)";
  return new RegExp(`\\*/\\nexport ${kinds} ${name}\\b`, "i").test(text);
}
