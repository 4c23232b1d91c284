/** A piece of source text and its replacement. */
export interface Patch {
  /** Relative to the repository. */
  readonly file: string;
  /** Must occur exactly once in the file. White space does not count. */
  readonly find: string;
  readonly replace: string;
}

/** A bug that a developer might introduce and that the simulator must detect. */
export interface Mutant {
  readonly name: string;
  readonly patches: readonly Patch[];
}

export function mutant(name: string, ...patches: readonly Patch[]): Mutant {
  return { name, patches };
}

/** Returns a function that patches files of one package: `patchesOf("kv")("core/apply", …)`. */
export function patchesOf(folder: string): (file: string, find: string, replace: string) => Patch {
  const root = folder === "sim" ? folder : `packages/${folder}`;
  return (file, find, replace) => ({ file: `${root}/src/${file}.ts`, find, replace });
}
