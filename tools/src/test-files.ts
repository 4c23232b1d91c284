/** Which test files a run takes, and how they are shared among processes. */
import { parseArgs } from "node:util";
import { TURNS } from "@caucus/base/testing";

/** `short` is `npm test`, and each other suite is `npm run test:SUITE`. */
export type Suite = "short" | "e2e" | "programs" | "proof" | "long";

/** Tests in these folders start processes, nodes, servers or storage engines. */
const E2E_FOLDERS =
  /^(e2e|compat|deploy|(bench|tools)\/test|packages\/(cli|node|http|etcd|storage|rpc|registry)\/test)\//;

/** So that `npm test` still meets each API, each engine and a real cluster, these stay in it. */
const QUICK_FILES = [
  "e2e/cluster/failover",
  "packages/etcd/test/gateway",
  "packages/etcd/test/etcdctl",
  "packages/http/test/consul-reads",
  "packages/http/test/keys",
  "packages/storage/test/engine-choice",
  "packages/storage/test/damaged-log",
  "tools/test/repository",
];

/** These start nothing, but each computes for several seconds. */
const SLOW_FILES = [
  "packages/chitchat/test/cluster",
  "packages/chitchat/test/fuzz",
  "packages/chitchat/test/gossip-node",
  "packages/chitchat/test/seal-attacks",
  "packages/kv/test/expire-leases",
  "packages/kv/test/history",
  "packages/kv/test/leases",
  "packages/kv/test/registry",
  "packages/kv/test/small-commands",
  "packages/kv/test/transact",
  "sim/test/branches",
  "sim/test/mutants",
  "sim/test/repeated-runs",
  "sim/test/round-trips",
  "sim/test/trailing-leader",
];

/** A fixture may be a test of the manual's, which runs only against an install. */
const TEST_FILE = /^(?!.*\/fixtures\/).*\.test\.ts$/;

export function suiteOf(source: string): Suite {
  if (source.endsWith(".long.test.ts")) return "long";
  if (source.endsWith(".proof.test.ts")) return "proof";
  if (source.startsWith("e2e/programs/")) return "programs";
  const name = source.replace(/\.test\.ts$/, "");
  if (QUICK_FILES.includes(name)) return "short";
  return E2E_FOLDERS.test(source) || SLOW_FILES.includes(name) ? "e2e" : "short";
}

const OPTIONS = {
  e2e: { type: "boolean" },
  programs: { type: "boolean" },
  proof: { type: "boolean" },
  long: { type: "boolean" },
  release: { type: "boolean" },
  minutes: { type: "string" },
  scale: { type: "string" },
  turn: { type: "string" },
  jobs: { type: "string" },
  verbose: { type: "boolean" },
} as const;
const USAGE =
  "use --long, --e2e, --programs, --proof or --release; --minutes N, --scale N, --turn N, --jobs N, --verbose; and parts of paths";

export interface TestSelection {
  /** A release runs all suites. */
  readonly suite: Suite | "release";
  /** Keep files whose source path contains one of these; empty keeps all. */
  readonly pathParts: readonly string[];
}

/** The command-line arguments of `npm test`. */
export interface TestArguments extends TestSelection {
  /** No file begins after this time, and the next run with it goes on with the rest. */
  readonly minutes: number | undefined;
  /** The share of their rounds, minutes and variants that tests run. Default 0.1. */
  readonly scale: number;
  /** Which cases a sample takes. By default, the commit decides. */
  readonly turn: number | undefined;
  /** Processes that run tests at the same time. */
  readonly jobs: number | undefined;
  /** Whether to list every test, which the first two stages otherwise do only in CI. */
  readonly isVerbose: boolean;
}

export function isSelected(source: string, { pathParts, suite }: TestSelection): boolean {
  const own = suite === "release" ? suite : suiteOf(source);
  if (pathParts.length === 0) return own === suite;
  // Whoever names a path should not have to know whether its tests start processes.
  const isInSuite = own === suite || (own === "e2e" && suite === "short");
  return isInSuite && pathParts.some((part) => source.includes(part));
}

/**
 * Selects the test files to run from `paths`, which are all files of the repository, `/`-separated.
 */
export function selectTestFiles(
  paths: readonly string[],
  selection: TestSelection,
): readonly string[] {
  return paths.filter((path) => TEST_FILE.test(path) && isSelected(path, selection));
}

/** Reads the arguments of `npm test`. Throws for an unknown option and names the allowed ones. */
export function parseTestArguments(args: readonly string[]): TestArguments {
  const { positionals, values } = parseArgs({ args: [...args], options: OPTIONS, strict: false });
  const unknown = Object.keys(values).find((name) => !(name in OPTIONS));
  if (unknown !== undefined) throw new Error(`unknown option --${unknown}; ${USAGE}`);
  const suites = ["e2e", "programs", "proof", "long", "release"] as const;
  const [suite = "short", second] = suites.filter((name) => name in values);
  if (second !== undefined) throw new Error(`second option --${second}; ${USAGE}`);
  if ("minutes" in values && suite !== "long" && suite !== "release")
    throw new Error("only test:long and test:release take --minutes");
  const numberOf = (name: string, max: number): number | undefined => {
    const text = values[name] === true ? "" : values[name];
    if (text === undefined) return undefined;
    if (Number(text) > 0 && Number(text) <= max) return Number(text);
    throw new Error(`--${name} must be a number above 0 and up to ${max}, not "${text}"`);
  };
  const jobs = numberOf("jobs", 64);
  const turn = values["turn"] === true ? "" : values["turn"];
  if (turn !== undefined && !(/^[1-9]\d*$/.test(String(turn)) && Number(turn) <= TURNS))
    throw new Error(`--turn must be an integer from 1 to ${TURNS}, not "${turn}"`);
  return {
    suite,
    pathParts: positionals.map((arg) => arg.replace(/^\.\//, "")),
    minutes: numberOf("minutes", 10_000),
    scale: numberOf("scale", 1) ?? 0.1,
    turn: numberOf("turn", TURNS),
    jobs: jobs && Math.ceil(jobs),
    isVerbose: "verbose" in values,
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
/** Hooks and awaits at the top level of a file would affect the tests of other files. */
const NEEDS_OWN_PROCESS = /^(before|after)(Each)?\(|^(\S.*[ (])?await /m;

/**
 * Divides files into groups that each run in one process, because loading and optimizing the code
 * under test takes longer than most files. Neighbours are often equally slow, so they are parted.
 */
export function groupFiles(
  files: readonly string[],
  textOf: (path: string) => string,
): readonly (readonly string[])[] {
  const families = Map.groupBy(files, (path) =>
    NEEDS_OWN_PROCESS.test(textOf(path)) ? path : /^(packages\/)?[^/]+/.exec(path)?.[0],
  );
  return [...families.values()].flatMap((paths) => {
    const length = Math.ceil(paths.length / GROUP_FILES_MAX);
    return Array.from({ length }, (_, group) =>
      paths.filter((_, place) => place % length === group),
    );
  });
}
