import type { Problem, Repository } from "./repository.ts";

const MEANINGLESS = /(^|[/.-])(utils?|helpers?|common|misc)(\.|\/|-|$)/;

/** A file name must say what is inside. These names say nothing. */
export function fileNames(repository: Repository): Problem[] {
  return [...repository.paths]
    .filter((path) => MEANINGLESS.test(path))
    .map((path) => ({ path, message: "name it after the one thing it holds" }));
}
