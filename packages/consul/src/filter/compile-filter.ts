/** Turns a filter into a function. Its fields are checked first, so a mistake shows even in an empty list. */
import { assertNever } from "@caucus/base";
import { invalid, quote } from "@caucus/server/http";
import { type Expression, parseFilter, type Quantified, type Test } from "./parse-filter.ts";

/** An example of a value. A list has one element, and a map has the one key `*`. */
export type Shape =
  | string
  | number
  | boolean
  | readonly [Shape]
  | { readonly [field: string]: Shape };

export type Filter = (value: unknown) => boolean;

const PATTERN_LENGTH_MAX = 256;
/** Of all patterns in a filter. Matching takes at most so many steps for each character. */
const INSTRUCTIONS_MAX = 500;

/**
 * An empty text keeps everything.
 * @throws CaucusError `invalid_argument`
 */
export async function compileFilter(text: string, shape: Shape): Promise<Filter> {
  if (text.trim() === "") return () => true;
  const expression = parseFilter(text);
  const matcherOf = text.includes("matches") ? await loadPatterns() : undefined;
  const compile = (part: Expression, scope: Shape): Filter => {
    switch (part.kind) {
      case "test":
        return select(
          part.selector,
          scope,
          (part.operator === "is empty") !== part.isNegated,
          (found) => {
            const holds = compare(part, found, matcherOf as MatcherOf);
            return part.isNegated ? not(holds) : holds;
          },
        );
      case "any":
      case "all":
        return select(part.selector, scope, part.kind === "all", (found) =>
          quantify(part, found, compile),
        );
      case "not":
        return not(compile(part.of, scope));
      default: {
        const parts = part.of.map((each) => compile(each, scope));
        if (part.kind === "and") return (value) => parts.every((holds) => holds(value));
        return (value) => parts.some((holds) => holds(value));
      }
    }
  };
  return compile(expression, shape);
}

/**
 * One name stands for the element of a list, or the key of a map. The body sees only these names, so
 * the work stays in proportion to the record: with its other fields, each level could multiply it.
 */
function quantify(
  { body, kind, names, selector }: Quantified,
  shape: Shape,
  compile: (part: Expression, scope: Shape) => Filter,
): Filter {
  const isOfList = isList(shape);
  const element = isOfList ? shape[0] : typeof shape === "object" ? shape["*"] : undefined;
  if (element === undefined)
    throw invalid(`filter can't apply ${kind} to ${quote(selector.join("."))}`);
  const [keyName = "_", valueName = "_"] = isOfList && names.length === 1 ? ["_", ...names] : names;
  const holds = compile(body, { [keyName]: isOfList ? 0 : "", [valueName]: element });
  const holdsFor = ([key, value]: [string, unknown]): boolean =>
    holds({ [keyName]: isOfList ? Number(key) : key, [valueName]: value });
  return (all) => Object.entries(all as object)[kind === "any" ? "some" : "every"](holdsFor);
}

type MatcherOf = (pattern: string) => Filter;

/** A pattern of JavaScript can take exponential time. */
async function loadPatterns(): Promise<MatcherOf> {
  const { RE2JS } = await import("re2js");
  let instructions = 0;
  const compile = (pattern: string) => {
    try {
      return RE2JS.compile(pattern);
    } catch (thrown) {
      throw invalid(
        `a pattern in filter must be in the syntax of RE2: ${(thrown as Error).message}`,
      );
    }
  };
  return (pattern) => {
    if (pattern.length > PATTERN_LENGTH_MAX) {
      throw invalid(`a pattern in filter must have at most ${PATTERN_LENGTH_MAX} characters`);
    }
    const compiled = compile(pattern);
    instructions += compiled.programSize();
    if (instructions <= INSTRUCTIONS_MAX)
      return (value) => compiled.matcher(value as string).find();
    throw invalid(
      `the patterns in filter must compile to at most ${INSTRUCTIONS_MAX} instructions`,
    );
  };
}

function not(filter: Filter): Filter {
  return (value) => !filter(value);
}

/** Through a list, a test holds if it does for any element. A key that a map lacks is empty, and equals nothing. */
function select(
  path: readonly string[],
  shape: Shape,
  ofMissing: boolean,
  judge: (found: Shape) => Filter,
): Filter {
  const [name, ...rest] = path;
  if (name === undefined) return judge(shape);
  if (isList(shape)) {
    const holds = select(path, shape[0], ofMissing, judge);
    return (list) => (list as readonly unknown[]).some(holds);
  }
  const fields = typeof shape === "object" ? shape : {};
  const inner = fields["*"] ?? (Object.hasOwn(fields, name) ? fields[name] : undefined);
  if (inner === undefined) {
    const known = Object.keys(fields).join(", ") || "none";
    throw invalid(`filter names the unknown field ${quote(name)}; known there: ${known}`);
  }
  const holds = select(rest, inner, ofMissing, judge);
  return (value) =>
    Object.hasOwn(value as object, name)
      ? holds((value as Record<string, unknown>)[name])
      : ofMissing;
}

function compare(
  { operator, selector, value: text }: Test,
  shape: Shape,
  matcherOf: MatcherOf,
): Filter {
  const field = quote(selector.join("."));
  const isMap = typeof shape === "object" && "*" in shape;
  const isText = typeof shape === "string";
  const unfit = (): never => {
    throw invalid(`filter can't apply ${operator} to ${field}`);
  };
  switch (operator) {
    case "==": {
      const wanted = typeof shape === "object" ? unfit() : literal(field, text, shape);
      return (value) => value === wanted;
    }
    case "contains":
      if (isMap) return (map) => Object.hasOwn(map as object, text);
      if (!isText && !(isList(shape) && typeof shape[0] === "string")) return unfit();
      return (value) => (value as string | readonly string[]).includes(text);
    case "is empty":
      if (isMap) return (map) => Object.keys(map as object).length === 0;
      return isText || isList(shape) ? (value) => (value as string).length === 0 : unfit();
    case "matches":
      return isText ? matcherOf(text) : unfit();
    default:
      return assertNever(operator);
  }
}

function literal(field: string, text: string, shape: string | number | boolean): unknown {
  if (typeof shape === "string") return text;
  const isNumber = typeof shape === "number";
  if (isNumber && /^-?\d+$/.test(text)) return Number(text);
  if (!isNumber && /^(true|false)$/i.test(text)) return text.toLowerCase() === "true";
  const kind = isNumber ? "an integer" : "true or false";
  throw invalid(`filter must compare ${field} with ${kind}, not ${quote(text)}`);
}

function isList(shape: Shape): shape is readonly [Shape] {
  return Array.isArray(shape);
}
