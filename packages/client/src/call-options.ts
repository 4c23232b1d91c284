/** An option of a call is honoured or refused. */
import { CaucusError } from "@caucus/base";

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
  if (typeof given !== "object" || given instanceof AbortSignal)
    refuse("takes its options as an object with fields");
  for (const [name, value] of Object.entries(given)) {
    if (value === undefined || names.includes(name) || readOnly?.includes(name)) continue;
    const shown = JSON.stringify(name.slice(0, 100));
    refuse(`can't honour the option ${shown}${names.includes("lease") ? hintFor(name) : ""}`);
  }
}

function hintFor(name: string): string {
  if (/ttl|expir|^[ep]x/i.test(name)) return ": a key expires with its lease, see lease()";
  return /^if|cas|nx|exist|rev|version/i.test(name)
    ? ": for conditions, see transaction().if()"
    : "";
}
