import { setFlagsFromString } from "node:v8";
import { IS_KNOWN_V8 } from "@caucus/cli-base/process";

/**
 * One write calls hundreds of functions once each. By default, V8's quick optimizer, Maglev, waits for 400
 * calls of a function, and for 500 more whenever the function meets a new type. So a node's first thousand
 * writes would run unoptimized.
 */
const FLAGS = ["--invocation-count-for-maglev=50", "--minimum-invocations-after-ic-update=20"];

/** Only for the V8 of Node.js 26: another may lack a flag, and would print an error. */
export function tuneCompiler(): void {
  if (IS_KNOWN_V8) setFlagsFromString(FLAGS.join(" "));
}
