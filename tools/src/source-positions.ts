/**
 * Translates stack traces where they are printed. With `--enable-source-maps`, the process of each test
 * file would instead read the maps of all its modules, although hardly any of them ever needs one.
 */
import { existsSync, readFileSync } from "node:fs";
import { SourceMap } from "node:module";
import { fileURLToPath } from "node:url";

const POSITION = /(file:\/\/\/\S+\.js):(\d+):(\d+)/g;

/** Replaces each position in a compiled file by that in its source. */
export function withSourcePositions(text: string): string {
  return text.replace(POSITION, (position, url: string, line: string, column: string) => {
    const map = new URL(`${url}.map`);
    if (!existsSync(map)) return position;
    const sourceMap = new SourceMap(JSON.parse(readFileSync(map, "utf8")));
    const origin = sourceMap.findOrigin(Number(line), Number(column));
    if (!("fileName" in origin)) return position;
    const source = fileURLToPath(new URL(origin.fileName, map));
    return `${source}:${origin.lineNumber}:${origin.columnNumber}`;
  });
}
