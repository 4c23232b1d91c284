/**
 * Each numeric option is declared once, in the package that uses it, with its default and range. Flags,
 * help texts and checks use that declaration. One error reports everything that is wrong with the
 * options of a call.
 */
import { CaucusError } from "./caucus-error.ts";

/** The range of a number. By default, any positive integer. */
export interface NumberRange {
  readonly min?: number;
  readonly max?: number;
  /** Printed after numbers: "ms", "bytes", "entries", … */
  readonly unit?: string;
  readonly mayBeFraction?: boolean;
}

export interface NumberDeclaration extends NumberRange {
  readonly default: number;
  /** The help of the flag of `caucus node` that sets this number. */
  readonly doc?: string;
}

interface Documented {
  readonly doc: string;
}

/**
 * Declares each number of a configuration. A plain number is the default of an option that allows
 * any positive integer. `Flag` names the numbers that are flags of `caucus node`.
 */
export type NumberOptions<Config, Flag extends keyof Config = never> = {
  readonly [Name in keyof Config]: number | NumberDeclaration;
} & Readonly<Record<Flag, Documented>>;

/** Some fields of a configuration, as given by a caller. Undefined means the default. */
export type Partially<Config> = { readonly [Name in keyof Config]?: Config[Name] | undefined };

/** Expands the short form of a declaration. */
export function numberOption(declared: number | NumberDeclaration): NumberDeclaration {
  return typeof declared === "number" ? { default: declared } : declared;
}

export function isInRange(range: NumberRange, value: unknown): value is number {
  const { min = 1, max = Number.MAX_SAFE_INTEGER, mayBeFraction = false } = range;
  if (typeof value !== "number" || !(value >= min && value <= max)) return false;
  return mayBeFraction || Number.isSafeInteger(value);
}

/** Describes the range, as in "an integer from 1 to 60000 ms". */
export function rangeText({ max, mayBeFraction = false, min = 1, unit }: NumberRange): string {
  const kind = mayBeFraction ? "a number" : "an integer";
  const suffix = unit === undefined ? "" : ` ${unit}`;
  if (max !== undefined && max < Number.MAX_SAFE_INTEGER) {
    return `${kind} from ${min} to ${max}${suffix}`;
  }
  if (mayBeFraction || min > 1 || unit !== undefined) return `${kind} of at least ${min}${suffix}`;
  return min === 1 ? "a positive integer" : "a non-negative integer";
}

export function defaultsOf<Config>(declared: NumberOptions<Config>): Config {
  const defaults: Partial<Record<keyof Config, number>> = {};
  for (const name of namesOf<Config>(declared))
    defaults[name] = numberOption(declared[name]).default;
  return defaults as Config;
}

/** Picks the declared options from `values`: for example, one package's options from all flags. */
export function pickDeclared<Config, Values extends Partially<Config>>(
  declared: NumberOptions<Config>,
  values: Values,
): Pick<Values, keyof Config & keyof Values> {
  const entries = Object.entries(values).filter(([name]) => name in declared);
  return Object.fromEntries(entries) as Pick<Values, keyof Config & keyof Values>;
}

/** Collects problems with options. After the last check, the caller must call `refuse`. */
export class OptionProblems {
  readonly #found: string[] = [];

  /** `allowed` is the text that follows "must be" in the message. */
  add(name: string, value: unknown, allowed: string): void {
    const isPlain = typeof value === "string" || typeof value === "object";
    const shown = isPlain ? JSON.stringify(value).slice(0, 200) : String(value);
    this.#found.push(`${name} must be ${allowed}, not ${shown}`);
  }

  /** Fills in defaults and checks the given numbers. */
  numbers<Config>(declared: NumberOptions<Config>, given: Partially<Config> = {}): Config {
    const config: Partial<Record<keyof Config, unknown>> = {};
    for (const name of namesOf<Config>(declared)) {
      const option = numberOption(declared[name]);
      const value = given[name] ?? option.default;
      if (!isInRange(option, value)) this.add(String(name), value, rangeText(option));
      config[name] = value;
    }
    for (const name of namesOf(given)) {
      if (name in declared) continue;
      const known = namesOf(declared).join(", ");
      this.#found.push(`unknown option "${String(name)}"; the options with numbers are ${known}`);
    }
    return config as Config;
  }

  /** @throws CaucusError `invalid_argument` that lists all problems, if there are any */
  refuse(): void {
    if (this.#found.length > 0) throw new CaucusError("invalid_argument", this.#found.join("; "));
  }
}

function namesOf<Config>(of: { readonly [Name in keyof Config]?: unknown }): (keyof Config)[] {
  return Object.keys(of) as (keyof Config)[];
}
