/**
 * Reads `.env` files. dotenv passes over lines that it does not understand, and programs disagree
 * about some that it does. So each assignment is cut out and checked here, and dotenv reads its value.
 */
import { parse } from "dotenv";
import { type ImportedKey, invalid } from "./imported-keys.ts";
import type { Notes } from "./notes.ts";

const BLANK = /[^\S\n]*(?:#[^\n]*)?(?:\n|$)/y;
const NAME = /[^\S\n]*(?:export[^\S\n]+)?([\w.-]+)[^\S\n]*=/y;
const QUOTED = /[^\S\n]*("(?:\\.|[^"\\])*"|'[^']*'|`[^`]*`)/sy;
const UNQUOTED = /((?:(?![^\S\n]#)[^\n])*)/y;

export function* envKeys(source: string, notes: Notes): Generator<ImportedKey> {
  const text = source.replaceAll(/\r\n?/g, "\n");
  const cursor = { at: 0, line: 1 };
  function take(pattern: RegExp): string | undefined {
    pattern.lastIndex = cursor.at;
    const [all, group = ""] = pattern.exec(text) ?? [];
    if (all === undefined) return undefined;
    cursor.at += all.length;
    cursor.line += all.split("\n").length - 1;
    return group;
  }
  while (cursor.at < text.length) {
    if (take(BLANK) !== undefined) continue;
    const { line } = cursor;
    const name = take(NAME);
    if (name === undefined) {
      throw invalid(
        line,
        "it must be NAME=VALUE, with a name of ASCII letters, digits, _, . and -; or a comment",
      );
    }
    const quoted = take(QUOTED);
    const written = quoted ?? (take(UNQUOTED) ?? "").trim();
    const problem =
      take(BLANK) === undefined
        ? "only a comment may follow the closing quote"
        : doubtAbout(written, quoted !== undefined);
    if (problem !== undefined) throw invalid(line, `${name}: ${problem}`);
    if (!written.startsWith("'") && /\$[{(a-z_]/i.test(written)) {
      notes.add("variables are not expanded, so a $ is stored as it is written", name);
    }
    yield {
      number: line,
      key: Buffer.from(name),
      value: Buffer.from(parse(`V=${written}`)["V"] ?? ""),
    };
  }
}

function doubtAbout(written: string, isQuoted: boolean): string | undefined {
  if (isQuoted) {
    const isDoubtful = written.startsWith('"') && /\\[^nr]/.test(written);
    return isDoubtful
      ? "programs differ about backslashes within double quotes, other than \\n and \\r; use single quotes"
      : undefined;
  }
  if (/^["'`]/.test(written)) return "the quote is not closed";
  if (/^[“„‘].*[”“’]$/.test(written))
    return "quotes must be straight ones; if these belong to the value, put it in single quotes";
  if (written.includes("#"))
    return "programs differ about whether this # begins a comment; put the value in quotes, or a space before the #";
  return undefined;
}
