/**
 * No option of a call is passed over in silence. One that is unknown gets a warning. One that looks like
 * a guard or an expiry, or that another call would honour, is refused: its caller relies on it.
 */
import { CaucusError } from "@caucus/base";
import { nodeProcess } from "./platform.ts";

/** `immediate` returns no promise, so it throws. The error of a `write` has an outcome. */
type CallKind = "read" | "write" | "immediate";

/** An argument with named fields. */
interface Fields {
  readonly names: readonly string[];
  /** Those of an answer that a program may change and hand back. They ask for nothing. */
  readonly readOnly?: readonly string[];
}

/** The kind of a call, and for each of its arguments the fields, if they are checked here. */
export type CallRule = readonly [kind: CallKind, ...fields: readonly (Fields | undefined)[]];

export type CallRules<Calls> = { readonly [Name in keyof Calls]-?: CallRule };

/** The options of every call, and these. */
export function options(...names: readonly string[]): Fields {
  return { names: [...names, "timeoutMs", "signal"] };
}

/** For an argument that has no fields, or whose fields go to the node, which refuses unknown ones. */
export const _: undefined = undefined;

/** The options that some call, or the client, takes. `onInterrupted` only listens, so it is not among them. */
const KNOWN = new Set(
  `after afterEncoding cluster consistency endpoints force from id key limit only prefix retryPauseMs
   rpcAddress signal silenceMs timeoutMs to transport until wait waitMs`.split(/\s+/),
);

/** Words for a condition, a fence or an expiry, here or in other stores. Matched against `snake_case`. */
const GUARD =
  /(^|_)(if|unless|when|only|cas|nx|xx|ex|px|(ex|px)at|e_?tag|match|(mod|create)?rev(ision)?|version|index|prev(ious)?|exists?|absent|overwrite|create|lock|token|lease|session|sequence|age|lifetime|dry)s?(_|$)|ttl|expir|expect|fenc|guard|condition|compare|idempoten|ephemeral|time_to_live|^if(not|un)?(match|exist|rev|ver|mod|absent)/;

function looksLikeGuard(name: string): boolean {
  return GUARD.test(name.replace(/([a-z\d])([A-Z])|-/g, "$1_$2").toLowerCase());
}

/** The same calls, each of which first checks its arguments. `prefix` goes before their names. */
export function checked<Calls extends object>(
  calls: Calls,
  rules: CallRules<NoInfer<Calls>>,
  prefix = "",
): Calls {
  const all = Object.entries(calls) as [string, (...given: unknown[]) => unknown][];
  const guarded = all.map(([name, call]) => {
    const [kind, ...fields] = rules[name as keyof Calls];
    const checkedCall = (...given: unknown[]): unknown => {
      try {
        for (const [place, each] of fields.entries())
          if (each !== undefined) checkFields(prefix + name, given[place], each, kind);
      } catch (thrown) {
        if (kind === "immediate") throw thrown;
        return Promise.reject(thrown);
      }
      return call(...given);
    };
    return [name, checkedCall];
  });
  return Object.fromEntries(guarded) as Calls;
}

/** @throws CaucusError `invalid_argument` */
export function checkFields(
  call: string,
  given: unknown,
  { names, readOnly }: Fields,
  kind: CallKind,
): void {
  if (given === undefined || given === null) return;
  const allowed = (): string =>
    names.length === 0 ? "it has no options" : `its options are ${names.join(", ")}`;
  const refuse = (problem: string): never => {
    const outcome = kind === "write" ? "not_applied" : undefined;
    throw new CaucusError("invalid_argument", `${call}() ${problem}; ${allowed()}`, { outcome });
  };
  if (typeof given !== "object" || given instanceof AbortSignal) {
    // After a value, a bare number is likely meant as its expiry.
    if (names.includes("lease")) refuse("takes its options as an object with fields");
    warnOnce(`${call}() ignores options that are no object with fields; ${allowed()}`);
    return;
  }
  for (const [name, value] of Object.entries(given)) {
    if (value === undefined || names.includes(name) || readOnly?.includes(name)) continue;
    const shown = JSON.stringify(name.slice(0, 100));
    if (KNOWN.has(name) || looksLikeGuard(name))
      refuse(`can't honour the option ${shown}${names.includes("lease") ? hintFor(name) : ""}`);
    warnOnce(`${call}() ignores the unknown option ${shown}; ${allowed()}`);
  }
}

function hintFor(name: string): string {
  if (/ttl|expir|^[ep]x/i.test(name)) return ": a key expires with its lease, see lease()";
  return /^if|cas|nx|exist|rev|version/i.test(name)
    ? ": for conditions, see transaction().if()"
    : "";
}

const WARNINGS_MAX = 1_000;
const warned = new Set<string>();

function warnOnce(message: string): void {
  if (warned.has(message) || warned.size >= WARNINGS_MAX) return;
  warned.add(message);
  if (nodeProcess !== undefined) nodeProcess.emitWarning(message, "CaucusWarning");
  else console.warn(`Caucus: ${message}`);
}
