/** Asks the compiler what users can import from an install of Caucus. */
import { readdirSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { assert } from "@caucus/base";
import { API, type Project, SymbolFlags } from "typescript/sync";
import type { Offer, Place } from "./offer.ts";
import { TypeWalk } from "./type-walk.ts";

/** Values have names like `raft:RaftDriver`, and types like `raft:type RaftConfig`. */
export function exportedNames(folder: string): Offer {
  const entries = entryPoints(join(folder, "node_modules/caucus/dist"));
  const configuration = join(folder, "tsconfig.json");
  const compilerOptions = {
    strict: true,
    module: "nodenext",
    target: "es2023",
    types: ["node"],
  };
  writeFileSync(configuration, JSON.stringify({ compilerOptions, files: [...entries.values()] }));
  const api = new API({ cwd: folder });
  try {
    const project = api
      .createSnapshot({ openProjects: [configuration] })
      .getConfiguredProject(configuration);
    assert(project !== undefined, "the compiler has opened the project");
    const walk = new TypeWalk(project.checker);
    return new Map([...entries].flatMap(([entry, file]) => exportsOf(project, walk, entry, file)));
  } finally {
    api.close();
  }
}

/** Maps each entry point, such as `raft-testing`, to its declarations. */
function entryPoints(dist: string): ReadonlyMap<string, string> {
  const files = readdirSync(dist).filter((file) => file.endsWith(".d.ts"));
  return new Map(files.map((file) => [basename(file, ".d.ts"), join(dist, file)]));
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
