import { dirname } from "node:path/posix";
import { selectTestFiles, type TestSelection } from "./test-files.ts";

/** What must be checked and built before some tests can run. */
export interface TestNeeds {
  /** Workspaces. The compiler adds those that they refer to. */
  readonly projects: readonly string[];
  /** Whether a test may start the `caucus` command, which runs from bundles. */
  readonly startsNodes: boolean;
  /** The folders of the tests. */
  readonly linted: readonly string[];
}

/** Tests beside their source run in their own process, and so do those of the other packages. */
const STARTS_NODES =
  /^(packages\/cli\/test|e2e|sim\/test|compat\/test|deploy\/test|tools\/test|bench)\//;

/** `paths` are all files of the repository. Throws if no test matches. */
export function needsOf(
  paths: readonly string[],
  workspaces: readonly string[],
  selection: TestSelection,
): TestNeeds {
  const tests = selectTestFiles(paths, selection);
  if (tests.length === 0) throw new Error("no test file matches");
  const startsNodes = tests.some((path) => STARTS_NODES.test(path));
  const projects = workspaces.filter((folder) =>
    tests.some((path) => path.startsWith(`${folder}/`)),
  );
  return { projects, startsNodes, linted: [...new Set(tests.map((path) => dirname(path)))] };
}
