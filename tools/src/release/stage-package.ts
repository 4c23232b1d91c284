import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join, posix } from "node:path";
import { BUILT, ROOT } from "../build/output.ts";

/** The client, after the packages that it needs. All else reaches users in the archive of `npm pack`. */
export const PUBLISHED: readonly string[] = ["packages/base", "packages/api", "packages/client"];

/**
 * Writes to `target` what npm publishes for the package in `folder`: its built files, the licence, and a manifest
 * and a README whose links work outside the repository. `repository` is an https URL without a trailing slash.
 */
export function stagePublished(folder: string, target: string, repository: string): void {
  cpSync(join(BUILT, basename(folder)), target, { recursive: true });
  const built = JSON.parse(readFileSync(join(target, "package.json"), "utf8")) as {
    version: string;
  };
  const manifest = {
    ...built,
    author: "The Caucus authors",
    homepage: `${repository}/tree/v${built.version}/${folder}`,
    bugs: `${repository}/issues`,
    repository: { type: "git", url: `git+${repository}.git`, directory: folder },
    publishConfig: { access: "public" },
  };
  writeFileSync(join(target, "package.json"), `${JSON.stringify(manifest, undefined, 2)}\n`);
  for (const name of ["LICENSE", "NOTICE"]) cpSync(join(ROOT, name), join(target, name));
  // On its own, a package has another name than within `caucus`.
  const readme = readFileSync(join(ROOT, folder, "README.md"), "utf8").replaceAll(
    '"caucus/',
    '"@caucus/',
  );
  const files = `${repository}/blob/v${built.version}`;
  writeFileSync(join(target, "README.md"), withAbsoluteLinks(readme, folder, files));
}

/** Turns Markdown links to files of the repository into URLs below `files`. */
function withAbsoluteLinks(markdown: string, folder: string, files: string): string {
  return markdown.replace(/\]\((?![a-z][a-z+.-]*:|#)([^)\s]+)\)/g, (_link, path: string) => {
    return `](${files}/${posix.normalize(posix.join(folder, path))})`;
  });
}
