/** `long` has the `*.long.test.ts` files, `programs` the others of `e2e/programs`, `short` the rest. */
export type Suite = "short" | "long" | "programs";

const SUITE_OPTIONS: ReadonlyMap<string, Suite> = new Map([
  ["--long", "long"],
  ["--programs", "programs"],
]);

/** The command-line arguments of `npm test`. */
export interface TestSelection {
  readonly suite: Suite;
  /** Keep files whose source path contains one of these; empty keeps all. */
  readonly pathParts: readonly string[];
}

export interface TestFiles {
  /** Compiled test files, relative to the repository, in the order of the given paths. */
  readonly selected: readonly string[];
  /** Compiled test files whose source is gone. They are never run. */
  readonly stale: readonly string[];
}

/** The source of a compiled file: `a/dist/test/b.js` comes from `a/test/b.ts`. */
export function sourceOf(compiled: string): string {
  return compiled.replace(/(^|\/)dist\//, "$1").replace(/\.js$/, ".ts");
}

function suiteOf(source: string): Suite {
  if (source.endsWith(".long.test.ts")) return "long";
  return source.startsWith("e2e/programs/") ? "programs" : "short";
}

export function isSelected(source: string, { pathParts, suite }: TestSelection): boolean {
  const isWanted = pathParts.length === 0 || pathParts.some((part) => source.includes(part));
  return isWanted && suiteOf(source) === suite;
}

/**
 * Selects the test files to run from `paths`, which are all files of the repository, `/`-separated.
 */
export function selectTestFiles(paths: readonly string[], selection: TestSelection): TestFiles {
  const known = new Set(paths);
  const selected: string[] = [];
  const stale: string[] = [];
  for (const path of paths) {
    if (!/(^|\/)dist\/.*\.test\.js$/.test(path)) continue;
    const source = sourceOf(path);
    if (!known.has(source)) {
      stale.push(path);
      continue;
    }
    if (isSelected(source, selection)) selected.push(path);
  }
  return { selected, stale };
}

/** Reads the arguments of `npm test`. Throws for an unknown option and names the allowed ones. */
export function parseTestArguments(args: readonly string[]): TestSelection {
  const [option, second] = new Set(args.filter((arg) => arg.startsWith("-")));
  const suite = option === undefined ? "short" : SUITE_OPTIONS.get(option);
  if (suite === undefined || second !== undefined) {
    const problem = suite === undefined ? `unknown option ${option}` : `second option ${second}`;
    throw new Error(`${problem}; use --long or --programs, and parts of paths`);
  }
  return {
    suite,
    // Accept a compiled path, or one that starts with ./, in place of the source path.
    pathParts: args
      .filter((arg) => arg !== option)
      .map((arg) => sourceOf(arg.replace(/^\.\//, ""))),
  };
}

/**
 * Orders files so that the last to finish are short: those of the workspaces that depend on most
 * others come first, because they start real clusters. `workspaces` has dependencies first.
 */
export function longestFirst(
  files: readonly string[],
  workspaces: readonly string[],
): readonly string[] {
  const rankOf = (path: string): number =>
    workspaces.findIndex((folder) => path.startsWith(`${folder}/`));
  return [...files].sort((a, b) => rankOf(b) - rankOf(a));
}

const GROUP_FILES_MAX = 10;
/** Hooks and awaits at the top level of a compiled file would affect the tests of other files. */
const NEEDS_OWN_PROCESS = /^(before|after)(Each)?\(|^(\S.*[ (])?await /m;

/**
 * Divides files into groups that each run in one process, because loading and optimizing the code
 * under test takes longer than most files. Neighbours are often equally slow, so they are parted.
 */
export function groupFiles(
  files: readonly string[],
  textOf: (path: string) => string,
): readonly (readonly string[])[] {
  const families = new Map<string, string[]>();
  for (const path of files) {
    const family = NEEDS_OWN_PROCESS.test(textOf(path)) ? path : path.replace(/\/dist\/.*/, "");
    families.set(family, [...(families.get(family) ?? []), path]);
  }
  return [...families.values()].flatMap((paths) => {
    const length = Math.ceil(paths.length / GROUP_FILES_MAX);
    return Array.from({ length }, (_, group) =>
      paths.filter((_, place) => place % length === group),
    );
  });
}
