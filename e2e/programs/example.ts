import assert from "node:assert/strict";
import { join } from "node:path";
import { eventually, freePortRow } from "@caucus/base/testing";
import type { CaucusProcess } from "@caucus/cli/testing";
import { REPOSITORY, run } from "../testing/programs.ts";
import { START_MS_MAX, type Stage } from "./stage.ts";

const PORTS_MAX = 20;
/** `npx caucus` goes straight to the command, because npx needs seconds to link the checkout. */
const PRELUDE = 'cd "$0"; npx() { shift; node packages/cli/bin/caucus.js "$@"; }';

export interface Example {
  readonly script: CaucusProcess;
  readonly portBase: number;
  readonly printed: string;
  /** The commands that it suggests to its user. */
  readonly lines: readonly string[];
}

/** Runs `examples/NAME/run.sh`, and resolves when that has printed its last suggestion. */
export async function startExample(stage: Stage, name: string): Promise<Example> {
  const portBase = await freePortRow(PORTS_MAX);
  const script = stage.start(join(REPOSITORY, "examples", name, "run.sh"), [], {
    PORT_BASE: String(portBase),
    WORK_DIR: stage.folder,
  });
  await eventually(
    "the example is ready",
    () => script.child.exitCode !== null || /--endpoint .*\n/.test(script.output().out),
    START_MS_MAX,
  );
  assert.equal(script.child.exitCode, null, "the example has ended");
  const printed = script.output().out;
  return { script, portBase, printed, lines: printed.match(/^ {2}\S.*$/gm) ?? [] };
}

/** Runs lines as the user of an example would, in the checkout. Returns their output. */
export function shell(...lines: readonly string[]): Promise<string> {
  return run("bash", "-ec", [PRELUDE, ...lines].join("\n"), REPOSITORY);
}
