/** The syntax of Consul's filters, such as `Service.Meta.ver == "1" and not (v1 in Service.Tags)`. */
import { invalid, quote } from "@caucus/server/http";

const LENGTH_MAX = 4_096;
const DEPTH_MAX = 32;
const TESTS_MAX = 64;

export interface Test {
  readonly kind: "test";
  readonly selector: readonly string[];
  readonly operator: "==" | "contains" | "is empty" | "matches";
  readonly isNegated: boolean;
  readonly value: string;
}

/** `any Checks as c { c.Status == critical }` */
export interface Quantified {
  readonly kind: "any" | "all";
  readonly selector: readonly string[];
  /** Two names are those of the key or position, and of the value. `_` names nothing. */
  readonly names: readonly string[];
  readonly body: Expression;
}

export type Expression =
  | Test
  | Quantified
  | { readonly kind: "not"; readonly of: Expression }
  | { readonly kind: "and" | "or"; readonly of: readonly Expression[] };

const TOKEN = /\s*("(?:[^"\\]|\\.)*"|`[^`]*`|[=!]=|[()[\]]|[^\s"`=!()[\]]+|\S)/gy;
/** Braces and commas end a word only in a filter with `any` or `all`; others may have them in values. */
const TOKEN_BESIDE_BRACES = /\s*("(?:[^"\\]|\\.)*"|`[^`]*`|[=!]=|[^\s"`=!()[\]{},]+|\S)/gy;
const WORD = /^[^"`=!()[\]]/;

/** @throws CaucusError `invalid_argument` */
export function parseFilter(text: string): Expression {
  if (text.length > LENGTH_MAX) {
    throw invalid(`filter must have at most ${LENGTH_MAX} characters, not ${text.length}`);
  }
  const tokensBy = (pattern: RegExp): string[] =>
    [...text.trim().matchAll(pattern)].map(([, token = ""]) => token);
  const plain = tokensBy(TOKEN);
  const hasBraces = plain.includes("as") && plain.some((_, at) => beginsQuantified(plain, at));
  return new Parser(hasBraces ? tokensBy(TOKEN_BESIDE_BRACES) : plain).whole();
}

/** In `all in Tags` and `Name == all`, the word is a value. */
function beginsQuantified(tokens: readonly string[], at: number): boolean {
  const [word = "", next = ""] = tokens.slice(at, at + 2);
  return /^(any|all)$/.test(word) && /^(?!(in|not|and|or)$)[a-z]/i.test(next);
}

class Parser {
  readonly #tokens: readonly string[];
  #at = 0;
  #tests = 0;

  constructor(tokens: readonly string[]) {
    this.#tokens = tokens;
  }

  whole(): Expression {
    const expression = this.#chain("or", 0);
    return this.#at === this.#tokens.length ? expression : this.#expected("and, or, or its end");
  }

  #chain(kind: "and" | "or", depth: number): Expression {
    const of: Expression[] = [];
    do of.push(kind === "or" ? this.#chain("and", depth) : this.#operand(depth));
    while (this.#takes(kind));
    return of.length === 1 ? (of[0] as Expression) : { kind, of };
  }

  #operand(depth: number): Expression {
    if (depth > DEPTH_MAX) throw invalid(`filter must be at most ${DEPTH_MAX} levels deep`);
    if (this.#takes("not")) return { kind: "not", of: this.#operand(depth + 1) };
    if (beginsQuantified(this.#tokens, this.#at)) return this.#quantified(depth);
    if (!this.#takes("(")) return this.#test();
    const inner = this.#chain("or", depth + 1);
    return this.#takes(")") ? inner : this.#expected(")");
  }

  #quantified(depth: number): Quantified {
    const kind = this.#value() === "any" ? "any" : "all";
    const selector = this.#selector();
    if (!this.#takes("as")) this.#expected("as");
    const names = [this.#name([])];
    if (this.#takes(",")) names.push(this.#name(names));
    if (!this.#takes("{")) this.#expected("{");
    const body = this.#chain("or", depth + 1);
    return this.#takes("}") ? { kind, selector, names, body } : this.#expected("}");
  }

  #name(taken: readonly string[]): string {
    const isFree = /^(_|[a-z]\w*)$/i.test(this.#next) && !taken.includes(this.#next);
    return isFree ? this.#value() : this.#expected("a new name");
  }

  #test(): Test {
    if (++this.#tests > TESTS_MAX)
      throw invalid(`filter must have at most ${TESTS_MAX} comparisons`);
    const [second, third] = this.#tokens.slice(this.#at + 1, this.#at + 3);
    if (second === "in" || (second === "not" && third === "in")) {
      const value = this.#value();
      const isNegated = this.#takes("not");
      this.#takes("in");
      return { kind: "test", selector: this.#selector(), operator: "contains", isNegated, value };
    }
    const selector = this.#selector();
    if (this.#takes("is")) {
      const isNegated = this.#takes("not");
      if (!this.#takes("empty")) this.#expected("empty");
      return { kind: "test", selector, operator: "is empty", isNegated, value: "" };
    }
    const isUnequal = this.#takes("!=");
    if (isUnequal || this.#takes("==")) {
      return { kind: "test", selector, operator: "==", isNegated: isUnequal, value: this.#value() };
    }
    const isNegated = this.#takes("not");
    const operator =
      (["contains", "matches"] as const).find((word) => this.#takes(word)) ??
      this.#expected("==, !=, in, contains, matches or is empty");
    return { kind: "test", selector, operator, isNegated, value: this.#value() };
  }

  #selector(): string[] {
    if (!/^[a-z]/i.test(this.#next)) this.#expected("the name of a field");
    const parts = this.#value().split(".");
    for (;;) {
      if (this.#next.startsWith(".")) parts.push(...this.#value().slice(1).split("."));
      else if (this.#takes("[")) {
        parts.push(this.#value());
        if (!this.#takes("]")) this.#expected("]");
      } else return parts;
    }
  }

  #value(): string {
    const token = this.#next;
    const value = WORD.test(token) ? token : unquoted(token);
    if (value === undefined) return this.#expected("a value");
    this.#at++;
    return value;
  }

  get #next(): string {
    return this.#tokens[this.#at] ?? "";
  }

  #takes(token: string): boolean {
    if (this.#next !== token) return false;
    this.#at++;
    return true;
  }

  #expected(what: string): never {
    throw invalid(`filter must go on with ${what}, not ${this.#next ? quote(this.#next) : "end"}`);
  }
}

function unquoted(token: string): string | undefined {
  if (token.length > 1 && token.startsWith("`")) return token.slice(1, -1);
  try {
    return JSON.parse(token) as string;
  } catch {
    return undefined;
  }
}
