/**
 * V34: a script check is stored as a TTL check with a target, which every release can read. Its command
 * is only in the node's own declaration of it.
 */
import type { Check, CheckDefinition } from "@caucus/kv";

export const SCRIPT = { type: "ttl", target: "script" } as const;

/** A command is kept under a symbol, so that no JSON and no codec can bring one in, or take one out. */
const ARGS = Symbol.for("caucus.args");

/** As in Consul, a script runs at most this often. */
export const SCRIPT_INTERVAL_MS_MIN = 1_000;

export function checkTypeOf({
  target,
  type,
}: Pick<CheckDefinition, "target" | "type">): Check["type"] | "script" {
  return type === SCRIPT.type && target === SCRIPT.target ? "script" : type;
}

/** Only for the readers of a node's own files. */
export function withArgs(check: Check, args: readonly string[]): Check {
  return { ...check, [ARGS]: args } as Check;
}

/** Undefined for any check that has come from a request or from the state. */
export function argsOf(check: CheckDefinition): readonly string[] | undefined {
  return Reflect.get(check, ARGS);
}

/** It quotes none of them, because they may hold a password. */
export function argsProblem(args: readonly string[]): string | undefined {
  if (!args[0]) return "args must begin with a program";
  return args.some((each) => each.includes("\0")) ? "args must have no NUL character" : undefined;
}
