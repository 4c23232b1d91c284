/** The syntax of Consul's filters, such as `Service.Meta.ver == "1" and not (v1 in Service.Tags)`. */
import { invalid, quote } from "@caucus/server/internal/http";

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

export type Expression =
  | Test
  | { readonly kind: "not"; readonly of: Expression }
  | { readonly kind: "and" | "or"; readonly of: readonly Expression[] };

const TOKEN = /\s*("(?:[^"\\]|\\.)*"|`[^`]*`|[=!]=|[()[\]]|[^\s"`=!()[\]]+|\S)/gy;
const WORD = /^[^"`=!()[\]]/;

/** @throws CaucusError `invalid_argument` */
export function parseFilter(text: string): Expression {
  if (text.length > LENGTH_MAX) {
    throw invalid(`filter must have at most ${LENGTH_MAX} characters, not ${text.length}`);
  }
  return new Parser([...text.trim().matchAll(TOKEN)].map(([, token = ""]) => token)).whole();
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
    if (!this.#takes("(")) return this.#test();
    const inner = this.#chain("or", depth + 1);
    return this.#takes(")") ? inner : this.#expected(")");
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
