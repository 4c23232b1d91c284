import type { Problem, Repository } from "./repository.ts";

/** Each page of the manual is listed: an invariants' page in their index, and any other in the table of contents. */
export function contents(repository: Repository): Problem[] {
  return [...repository.paths]
    .filter((path) => /^docs\/.*(?<!README)\.md$/.test(path))
    .flatMap((path) => {
      const folder = path.startsWith("docs/spec/") ? "docs/spec/" : "docs/";
      const isListed = repository
        .text(`${folder}README.md`)
        ?.includes(`(${path.slice(folder.length)})`);
      return isListed ? [] : [{ path, message: `list this page in ${folder}README.md` }];
    });
}
