/**
 * Reads version 1 of HCL, in which Consul's policies and files are written, and JSON. The libraries on
 * npm read version 2, which refuses some of these texts, and are megabytes of compiled Go.
 */
import { invalid, quote } from "@caucus/server/internal/http";

export type HclValue = string | number | boolean | null | readonly HclValue[] | HclBlock;

/** `a "b" { … }` is read like `a = { b = { … } }`. */
export class HclBlock {
  /** In their order. A name may repeat, also in JSON, where dropping one could drop a `deny`. */
  readonly items: (readonly [name: string, value: HclValue])[] = [];
}

const DEPTH_MAX = 16;
const BLANK = /\s+|(?:#|\/\/)[^\n]*|\/\*[\s\S]*?\*\//y;
const WORD = /[\p{L}_][\p{L}\p{N}_.-]*/uy;
const NUMBER = /-?(?:0[xX][\da-fA-F]+|\d+(?:\.\d*)?(?:[eE][+-]?\d+)?)/y;
const HEREDOC = /<<(-?)(\w+)\r?\n/y;
const ESCAPE = /\\(?:u[\da-fA-F]{4}|U[\da-fA-F]{8}|x[0-7][\da-fA-F]|[01][0-7]{2}|[abfnrtv"\\/])/y;
const ESCAPED: Readonly<Record<string, string>> = {
  a: "\x07",
  b: "\b",
  f: "\f",
  n: "\n",
  r: "\r",
  t: "\t",
  v: "\v",
};
const LITERALS: ReadonlyMap<string, HclValue> = new Map([
  ["true", true],
  ["false", false],
  ["null", null],
]);

/** @throws CaucusError `invalid_argument`, which names the line, but no value: a file may hold tokens */
export function parseHcl(text: string): HclBlock {
  return new Parser(text).document();
}

class Parser {
  readonly #text: string;
  #at = 0;

  constructor(text: string) {
    this.#text = text;
  }

  document(): HclBlock {
    const isJson = this.#takes("{");
    const block = this.#block(0, isJson ? "}" : "");
    if (this.#peek() !== "") this.#fail("the end");
    return block;
  }

  /** An empty `end` is that of the text. */
  #block(depth: number, end: string): HclBlock {
    const block = new HclBlock();
    while (!this.#takes(end)) {
      block.items.push([this.#name(end === "" ? "a name" : "a name or }"), this.#named(depth)]);
      this.#takes(",");
    }
    return block;
  }

  /** What follows a name: a value, or labels and a block. */
  #named(depth: number): HclValue {
    if (this.#takes("=") || this.#takes(":") || this.#peek() === "{") return this.#value(depth);
    this.#limit(depth);
    const block = new HclBlock();
    block.items.push([this.#name("=, { or a label"), this.#labelled(depth + 1)]);
    return block;
  }

  #labelled(depth: number): HclValue {
    return /[=:]/.test(this.#peek()) ? this.#fail("{ or a label") : this.#named(depth);
  }

  #name(wanted: string): string {
    return this.#takes('"') ? this.#string() : (this.#match(WORD)?.[0] ?? this.#fail(wanted));
  }

  #value(depth: number): HclValue {
    this.#limit(depth);
    if (this.#takes('"')) return this.#string();
    if (this.#takes("{")) return this.#block(depth + 1, "}");
    if (this.#takes("[")) return this.#list(depth + 1);
    const [number] = this.#match(NUMBER) ?? [];
    if (number !== undefined)
      return number.startsWith("-") ? -Number(number.slice(1)) : Number(number);
    const [, indented, mark] = this.#match(HEREDOC) ?? [];
    if (mark !== undefined) return this.#heredoc(mark, indented === "-");
    const literal = LITERALS.get(this.#match(WORD)?.[0] ?? "");
    return literal === undefined ? this.#fail("a value; a text needs double quotes") : literal;
  }

  #list(depth: number): HclValue[] {
    const values: HclValue[] = [];
    while (!this.#takes("]")) {
      values.push(this.#value(depth));
      if (!this.#takes(",") && this.#peek() !== "]") this.#fail(", or ]");
    }
    return values;
  }

  #string(): string {
    let value = "";
    for (;;) {
      value += this.#match(/[^"\\\n]*/y)?.[0];
      if (this.#match(/"/y) !== undefined) return value;
      const [sequence] = this.#match(ESCAPE) ?? this.#fail('a closing " or a known escape');
      const [letter = "", digits] = [sequence[1], sequence.slice(2)];
      const code = /\d/.test(letter)
        ? Number.parseInt(letter + digits, 8)
        : Number.parseInt(digits, 16);
      if (code > 0x10ffff) this.#fail("a character of Unicode");
      value += digits === "" ? (ESCAPED[letter] ?? letter) : String.fromCodePoint(code);
    }
  }

  #heredoc(mark: string, isIndented: boolean): string {
    const lines: string[] = [];
    for (;;) {
      const [line = ""] = this.#match(/[^\n]*\n?/y) ?? [];
      if (line === "") this.#fail(`a line with ${quote(mark)}`);
      if (line.trim() !== mark) {
        lines.push(line);
        continue;
      }
      const indent = isIndented ? line.slice(0, line.indexOf(mark)) : "";
      const fits = lines.every((each) => each.startsWith(indent));
      return lines.map((each) => each.slice(fits ? indent.length : 0)).join("");
    }
  }

  /** The next character that is neither blank nor in a comment; empty at the end. */
  #peek(): string {
    while (this.#match(BLANK) !== undefined);
    return this.#text[this.#at] ?? "";
  }

  #takes(character: string): boolean {
    if (this.#peek() !== character) return false;
    this.#at += character.length;
    return true;
  }

  #match(pattern: RegExp): RegExpExecArray | undefined {
    pattern.lastIndex = this.#at;
    const found = pattern.exec(this.#text) ?? undefined;
    this.#at += found?.[0].length ?? 0;
    return found;
  }

  #limit(depth: number): void {
    if (depth >= DEPTH_MAX)
      this.#fail(`at most ${DEPTH_MAX} levels of blocks and lists`, "nested too deeply");
  }

  #fail(wanted: string, problem = "neither HCL nor JSON"): never {
    const line = this.#text.slice(0, this.#at).split("\n").length;
    throw invalid(`line ${line} is ${problem}: expected ${wanted}`);
  }
}

/** The blocks of a value. JSON that was made of HCL has a list of them in place of each. */
export function blocksOf(value: HclValue): HclBlock[] | undefined {
  const all: readonly HclValue[] = Array.isArray(value) ? value : value === null ? [] : [value];
  return all.every((each) => each instanceof HclBlock) ? (all as HclBlock[]) : undefined;
}
