import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join, posix } from "node:path";
import { withoutInternalMembers } from "./internal-members.ts";

/** The fields of a package.json that this tool reads. */
interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly files: readonly string[];
  readonly exports?: Readonly<
    Record<string, { readonly default: string; readonly types?: string }>
  >;
  readonly [field: string]: unknown;
}

/** The client, after the packages that it needs. All else reaches users in the archive of `npm pack`. */
export const PUBLISHED: readonly string[] = ["packages/base", "packages/api", "packages/client"];

/** Fields that matter only in this repository. */
const LEFT_OUT: ReadonlySet<string> = new Set(["private", "scripts", "devDependencies"]);

/**
 * Writes to `target` what npm publishes for the package in `folder`, a path relative to `root`: its
 * built files, the sources that their source maps refer to, the licence, and a manifest and a
 * README whose links work outside the repository. `repository` is an https URL without a trailing
 * slash. Without it, the package is part of a larger one, and gets neither links nor a README.
 */
export function stagePackage(
  root: string,
  folder: string,
  target: string,
  repository?: string,
): void {
  const source = join(root, folder);
  const manifest = JSON.parse(readFileSync(join(source, "package.json"), "utf8")) as Manifest;
  mkdirSync(target, { recursive: true });
  for (const name of manifest.files) {
    cpSync(join(source, name), join(target, name), { recursive: true, filter: isPublished });
  }
  for (const name of readdirSync(target, { recursive: true, encoding: "utf8" })) {
    const path = join(target, name);
    if (name.endsWith(".d.ts"))
      writeFileSync(path, withoutInternalMembers(readFileSync(path, "utf8")));
  }
  const text = JSON.stringify(publishedManifest(manifest, folder, repository), undefined, 2);
  writeFileSync(join(target, "package.json"), `${text}\n`);
  if (repository === undefined) return;
  for (const name of ["LICENSE", "NOTICE"]) cpSync(join(root, name), join(target, name));
  // On its own, a package has another name than within `caucus`.
  const readme = readFileSync(join(source, "README.md"), "utf8").replaceAll(
    '"caucus/',
    '"@caucus/',
  );
  const files = `${repository}/blob/v${manifest.version}`;
  writeFileSync(join(target, "README.md"), withAbsoluteLinks(readme, folder, files));
}

function isPublished(path: string): boolean {
  return !/\.test\.|\.tsbuildinfo$/.test(basename(path));
}

function publishedManifest(manifest: Manifest, folder: string, repository?: string): object {
  const kept = Object.entries(manifest).filter(([field]) => !LEFT_OUT.has(field));
  const exported = Object.entries(manifest.exports ?? {}).filter(([, { default: path }]) =>
    manifest.files.some((name) => path.startsWith(`./${name}/`)),
  );
  // With `module: commonjs`, TypeScript 5 does not read `exports`.
  const types = exported.flatMap(([name, { types: path }]) =>
    path ? [[name.slice(2) || "index", [path]]] : [],
  );
  const typesVersions = { "*": Object.fromEntries(types) };
  const own = { ...Object.fromEntries(kept), exports: Object.fromEntries(exported), typesVersions };
  if (repository === undefined) return own;
  return {
    ...own,
    author: "The Caucus authors",
    homepage: `${repository}/tree/v${manifest.version}/${folder}`,
    bugs: `${repository}/issues`,
    repository: { type: "git", url: `git+${repository}.git`, directory: folder },
    publishConfig: { access: "public" },
  };
}

/** Turns Markdown links to files of the repository into URLs below `files`. */
function withAbsoluteLinks(markdown: string, folder: string, files: string): string {
  return markdown.replace(/\]\((?![a-z][a-z+.-]*:|#)([^)\s]+)\)/g, (_link, path: string) => {
    return `](${files}/${posix.normalize(posix.join(folder, path))})`;
  });
}
