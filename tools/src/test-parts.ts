/** A run consists of parts, each with one suite and one scale. Only that of a release has several. */
import { readFileSync } from "node:fs";
import { type Suite, suiteOf, type TestArguments } from "./test-files.ts";

export interface TestPart {
  readonly name: string;
  readonly suite: Suite;
  readonly scale: number;
  /** Relative to the repository. */
  readonly files: readonly string[];
}

const GUARANTEES = "docs/guarantees.md";
/** Node's runner judges a script without tests by its exit code. */
const LINT = "tools/src/lint.ts";

export function partsOf(
  files: readonly string[],
  { pathParts, scale, suite }: TestArguments,
): readonly TestPart[] {
  if (suite !== "release") return [{ name: suite, suite, scale, files }];
  const guarantees = readFileSync(GUARANTEES, "utf8");
  const isCited = (file: string): boolean => guarantees.includes(`(../${file})`);
  const filesOf = (wanted: Suite): string[] => files.filter((file) => suiteOf(file) === wanted);
  const lint = pathParts.length === 0 ? [LINT] : [];
  const long = filesOf("long");
  const parts: TestPart[] = [
    { name: "test", suite: "short", scale: 1, files: [...lint, ...filesOf("short")] },
    { name: "e2e", suite: "e2e", scale: 1, files: filesOf("e2e") },
    { name: "programs", suite: "programs", scale: 1, files: filesOf("programs") },
    { name: "proof", suite: "proof", scale: 1, files: filesOf("proof") },
    { name: "long, cited", suite: "long", scale: 1, files: long.filter(isCited) },
    { name: "long, others", suite: "long", scale, files: long.filter((file) => !isCited(file)) },
  ];
  return parts.filter((part) => part.files.length > 0);
}
