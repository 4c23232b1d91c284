/** Asks the compiler what the packages of a built checkout export. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { assert } from "@caucus/base";
import { API, type Project, SymbolFlags } from "typescript/unstable/sync";
import type { Offer, Place } from "./offer.ts";
import { TypeWalk } from "./type-walk.ts";

interface Manifest {
  readonly exports?: Readonly<Record<string, { readonly types: string }>>;
}

/** The subpath for what packages need from each other. It is not offered, so it is not recorded. */
const INTERNAL = "/internal";

/** Values have names like `raft:RaftDriver`, and types like `raft:type RaftConfig`. */
export function exportedNames(root: string): Offer {
  const entries = entryPoints(root);
  const folder = mkdtempSync(join(tmpdir(), "caucus-exports-"));
  const configuration = join(folder, "tsconfig.json");
  const compilerOptions = {
    strict: true,
    module: "nodenext",
    target: "es2023",
    types: ["node"],
    typeRoots: [join(root, "node_modules/@types")],
  };
  writeFileSync(configuration, JSON.stringify({ compilerOptions, files: [...entries.values()] }));
  const api = new API({ cwd: root });
  try {
    const project = api.updateSnapshot({ openProjects: [configuration] }).getProject(configuration);
    assert(project !== undefined, "the compiler has opened the project");
    const walk = new TypeWalk(project.checker);
    return new Map([...entries].flatMap(([entry, file]) => exportsOf(project, walk, entry, file)));
  } finally {
    api.close();
    rmSync(folder, { recursive: true });
  }
}

/** Maps each entry point, such as `raft/testing`, to its declarations. */
function entryPoints(root: string): ReadonlyMap<string, string> {
  const entries = new Map<string, string>();
  for (const name of readdirSync(join(root, "packages"))) {
    if (name.startsWith(".")) continue;
    const folder = join(root, "packages", name);
    if (!statSync(folder).isDirectory()) continue;
    const manifest = JSON.parse(readFileSync(join(folder, "package.json"), "utf8")) as Manifest;
    for (const [path, { types }] of Object.entries(manifest.exports ?? {})) {
      if (!path.includes(INTERNAL)) entries.set(name + path.slice(1), join(folder, types));
    }
  }
  return entries;
}

function exportsOf(
  { checker, program }: Project,
  walk: TypeWalk,
  entry: string,
  file: string,
): [string, Place][] {
  const source = program.getSourceFile(file);
  const module = source === undefined ? undefined : checker.getSymbolAtLocation(source);
  assert(module !== undefined, `${file} is a module`);
  return checker.getExportsOfModule(module).flatMap((exported) => {
    const symbol =
      exported.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
    const found: [string, Place][] = [];
    if (symbol.flags & SymbolFlags.Value) {
      found.push([`${entry}:${exported.name}`, walk.placeOf(checker.getTypeOfSymbol(symbol))]);
    }
    if (symbol.flags & SymbolFlags.Type) {
      const type = checker.getDeclaredTypeOfSymbol(symbol);
      found.push([`${entry}:type ${exported.name}`, walk.placeOf(type)]);
    }
    return found;
  });
}
