import { lineAt } from "./masked-source.ts";
import { isPure, type Problem, type Repository } from "./repository.ts";

interface Ban {
  readonly words: RegExp;
  readonly isBannedIn: (path: string) => boolean;
  readonly reason: string;
  /** Whether the words are also looked for in strings. */
  readonly isInStrings?: boolean;
}

const isSimulation = (path: string): boolean =>
  path.startsWith("sim/src/") && !/(^|\/)main\.ts$/.test(path);

const isProduct = (path: string): boolean =>
  /^packages\/[^/]+\/src\//.test(path) && !path.endsWith(".test.ts");

/** These read only what programs have written: logs, pid files, /proc, the package's manifest. */
const READERS_OF_OWN_FILES =
  /\/(local\/(follow-log|json-lines|node-pid)|run-caucus|audit\/read-audit)\.ts$/;

const readsUsersFiles = (path: string): boolean =>
  /^packages\/(cli|cli-base|daemon|migrate|security)\/src\//.test(path) &&
  !path.endsWith(".test.ts") &&
  !READERS_OF_OWN_FILES.test(path);

/** The client has no Logger, and a browser no other place for a warning. */
const WARNS_IN_BROWSERS = "packages/client/src/call-options.ts";
/** The environment tells Node.js where `fetch` sends a token, so the guard for tokens must know it. */
const LOOKS_FOR_PROXIES = [
  "packages/client/src/transport/loopback.ts",
  "packages/client/test/surroundings.test.ts",
];

const BANS: readonly Ban[] = [
  {
    words: /\bMath\.random\b/g,
    isBannedIn: (path) => isPure(path) || isSimulation(path),
    reason: "randomness comes in through Rng",
  },
  {
    words: /\b(Date\.now|new Date|performance\.now|process\.hrtime)\b/g,
    isBannedIn: (path) => isPure(path),
    reason: "time comes in as an argument",
  },
  {
    words: /\b(async|await|Promise|queueMicrotask|setTimeout|setInterval|setImmediate)\b/g,
    isBannedIn: (path) => isPure(path),
    reason: "core and wire are synchronous",
  },
  {
    words: /\bconsole\./g,
    isBannedIn: (path) =>
      !/^(packages\/cli|tools|sim|bench|e2e|examples)\//.test(path) && path !== WARNS_IN_BROWSERS,
    reason: "libraries write to the Logger they are given",
  },
  {
    words: /\bprocess\.env\b/g,
    isBannedIn: (path) =>
      !/^(packages\/(cli|cli-base|daemon|base\/testing)|tools|e2e)\//.test(path) &&
      !LOOKS_FOR_PROXIES.includes(path),
    reason: "only the packages of the caucus command read the environment",
  },
  {
    // A second argument is an encoding. Strings are masked, so its name can't be matched.
    words: /\breadFile(Sync)?(?=\(([^(),]|\([^()]*\))+,\s*[^\s)])|\b(TextDecoder|setEncoding)\b/g,
    isBannedIn: readsUsersFiles,
    reason: "read bytes, and give them to decodeText or decodeLines of @caucus/base",
  },
  {
    words: /\.\.\.\{(?=\s)/g,
    isBannedIn: isProduct,
    reason: "write the fields of an object one after another, without spreading a literal",
  },
  {
    words: /(?<=")((node:)?http2(?=")|@grpc\/[\w-]+)/g,
    isBannedIn: isProduct,
    reason: "gRPC runs on @caucus/grpc; other implementations are its peers in tests",
    isInStrings: true,
  },
  {
    // Comparisons with 0 and 1 check the range of a number.
    words: /[lL]evel(\([\w.]*\))? ([<>]=?|[=!]==) ([2-9]|\d\d)\b/g,
    isBannedIn: (path) => !path.endsWith(".test.ts"),
    reason: "state levels have names in STATE_LEVEL of @caucus/kv",
  },
];

/** Matches unfinished work without an issue number. `TODO(#12)` is fine. */
const UNFINISHED = /\b(TODO|FIXME|XXX)\b(?!\s*\(?#\d)/g;

/** Finds words that are banned in some folders, and unfinished work without an issue. */
export function bannedWords(repository: Repository): Problem[] {
  const problems: Problem[] = [];
  for (const path of repository.withEnding(".ts")) {
    const { text, code, uncommented } = repository.source(path);
    for (const { words, isBannedIn, isInStrings, reason } of BANS) {
      if (!isBannedIn(path)) continue;
      for (const match of (isInStrings ? uncommented : code).matchAll(words)) {
        const line = lineAt(text, match.index);
        problems.push({ path, line, message: `${match[0]} is not allowed here: ${reason}` });
      }
    }
    for (const match of text.matchAll(UNFINISHED)) {
      if (uncommented[match.index] !== " ") continue;
      const line = lineAt(text, match.index);
      problems.push({ path, line, message: `${match[0]} without the number of an issue` });
    }
  }
  return problems;
}
