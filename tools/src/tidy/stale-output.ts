import { sourceOf } from "../test-files.ts";
import { isBuilt, type Problem, type Repository } from "./repository.ts";

/** Compiled files whose source is gone. The compiler keeps them, and imports still find them. */
export function staleOutput(repository: Repository): Problem[] {
  return staleFiles(repository).map((path) => ({
    path,
    message: "its source is gone; npm run fix removes it",
  }));
}

export function staleFiles(repository: Repository): string[] {
  return [...repository.paths].filter((path) => {
    if (!isBuilt(path) || !/\.(js|d\.ts)(\.map)?$/.test(path)) return false;
    // Bundles are made anew by each build, from many sources. `npm pack` does so at the root.
    if (/^dist\/|\/dist\/(bundle|site)\//.test(path)) return false;
    const compiled = path.replace(/\.(?:js|d\.ts)(?:\.map)?$/, ".js");
    return ["", "x"].every((ending) => !repository.paths.has(sourceOf(compiled) + ending));
  });
}
