/**
 * Reads version 1 of HCL, in which Consul's policies and files are written, and JSON. The libraries on
 * npm that read it rightly are megabytes of compiled Go.
 */
import { isUtf8 } from "node:buffer";
import { invalid, quote } from "@caucus/server/http";

export type HclValue = string | number | boolean | null | readonly HclValue[] | HclBlock;

/** `a "b" { … }` is read like `a = { b = { … } }`. */
export class HclBlock {
  /** In their order. A name may repeat, also in JSON, where dropping one could drop a `deny`. */
  readonly items: (readonly [name: string, value: HclValue])[] = [];
}

const DEPTH_MAX = 16;
const BLANK = /\s+|(?:#|\/\/)[^\n]*|\/\*[\s\S]*?\*\//y;
const WORD = /[\p{L}_][\p{L}\p{N}_.-]*/uy;
const NUMBER = /-?(?:0[xX][\da-fA-F]+|(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?)/y;
const HEREDOC = /<<(-?)(\w+)\n/y;
const ESCAPE = /\\(?:u[\da-fA-F]{4}|U[\da-fA-F]{8}|[abfnrtv"\\/])/y;
const BYTE_ESCAPE = /\\(?:x([\da-fA-F]{2})|([0-3][0-7]{2}))/y;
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

/**
 * With `keepsJsonStrict`, JSON must have all its commas, and nothing of HCL. Consul stops reading a
 * policy at such a flaw and keeps the rules before it, so that text has two meanings.
 * @throws CaucusError `invalid_argument`, which names the line, but no value: a file may hold tokens
 */
export function parseHcl(text: string, keepsJsonStrict = false): HclBlock {
  return new Parser(text.replaceAll("\r\n", "\n"), keepsJsonStrict).document();
}

class Parser {
  readonly #text: string;
  readonly #isJson: boolean;
  readonly #isStrict: boolean = false;
  #at = 0;

  constructor(text: string, keepsJsonStrict: boolean) {
    this.#text = text;
    this.#isJson = this.#takes("{");
    this.#isStrict = this.#isJson && keepsJsonStrict;
  }

  document(): HclBlock {
    const block = this.#block(0, this.#isJson ? "}" : "");
    if (this.#peek() !== "") this.#fail("the end");
    return block;
  }

  /** An empty `end` is that of the text. */
  #block(depth: number, end: string): HclBlock {
    const block = new HclBlock();
    const lists = new Map<string, HclValue[]>();
    while (!this.#takes(end)) {
      const [name, value] = [this.#name(end === "" ? "a name" : "a name or }"), this.#named(depth)];
      // HCL joins two lists of texts that have one name. JSON does not.
      const isTexts =
        !this.#isJson && Array.isArray(value) && !value.some((each) => each instanceof HclBlock);
      const earlier = isTexts ? lists.get(name) : undefined;
      if (earlier === undefined) block.items.push([name, value]);
      else for (const each of value as HclValue[]) earlier.push(each);
      if (isTexts) lists.set(name, earlier ?? value);
      if (!this.#takes(",") && this.#isStrict && this.#peek() !== end) this.#fail(", or }");
    }
    return block;
  }

  /** What follows a name: a value, or labels and a block. */
  #named(depth: number): HclValue {
    if (this.#isStrict && this.#peek() !== ":") this.#fail(":");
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
    if (this.#takes('"')) return this.#string();
    if (this.#isStrict) this.#fail("a name in double quotes");
    return this.#match(WORD)?.[0] ?? this.#fail(wanted);
  }

  #value(depth: number): HclValue {
    this.#limit(depth);
    if (this.#takes('"')) return this.#string();
    if (this.#takes("{")) return this.#block(depth + 1, "}");
    if (this.#takes("[")) return this.#list(depth + 1);
    const [number] = this.#match(NUMBER) ?? [];
    if (number !== undefined)
      return number.startsWith("-") ? -this.#number(number.slice(1)) : this.#number(number);
    const [, indented, mark] = this.#match(HEREDOC) ?? [];
    if (mark !== undefined && !this.#isStrict) return this.#heredoc(mark, indented === "-");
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

  /** As in Go, an integer that begins with 0 is octal. */
  #number(digits: string): number {
    if (!/^0\d+$/.test(digits)) return Number(digits);
    if (this.#isJson || /[89]/.test(digits)) this.#fail("a number without a leading 0");
    return Number.parseInt(digits, 8);
  }

  #string(): string {
    let value = "";
    while (this.#match(/"/y) === undefined)
      value +=
        this.#interpolation() ??
        this.#match(/[^"\\\n$]+|\$/y)?.[0] ??
        this.#bytes() ??
        this.#escape();
    return value;
  }

  /** HCL keeps the text from a dollar sign with a brace to the matching brace, even its quotes. */
  #interpolation(): string | undefined {
    const from = this.#at;
    if (this.#isJson || this.#match(/\$\{/y) === undefined) return undefined;
    for (let open = 1; open > 0; ) {
      const [, brace] = this.#match(/[^{}]*([{}])/y) ?? this.#fail("a } for the { after $");
      open += brace === "{" ? 1 : -1;
    }
    return this.#text.slice(from, this.#at);
  }

  /** Hexadecimal and octal escapes stand for bytes, so one character can take several. */
  #bytes(): string | undefined {
    const codes: number[] = [];
    for (let found = this.#match(BYTE_ESCAPE); found; found = this.#match(BYTE_ESCAPE))
      codes.push(Number(found[1] === undefined ? `0o${found[2]}` : `0x${found[1]}`));
    if (codes.length === 0) return undefined;
    const bytes = Buffer.from(codes);
    return isUtf8(bytes) ? bytes.toString() : this.#fail("escapes whose bytes are UTF-8");
  }

  #escape(): string {
    const [sequence] = this.#match(ESCAPE) ?? this.#fail('a closing " or a known escape');
    const [letter = "", digits] = [sequence[1], sequence.slice(2)];
    if (digits === "") return ESCAPED[letter] ?? letter;
    const code = Number.parseInt(digits, 16);
    return code > 0x10ffff ? this.#fail("a character of Unicode") : String.fromCodePoint(code);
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
    while (this.#match(this.#isStrict ? /[ \t\r\n]+/y : BLANK) !== undefined);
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
