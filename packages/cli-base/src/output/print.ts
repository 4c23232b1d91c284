/** What commands print of the results of the client. */
import { apiJson, terminalText } from "@caucus/base";
import type { StoredValue } from "@caucus/client";
import type { ByteSink, CommandContext } from "../command/command.ts";

/** Prints `result` for programs, or `text` for people. */
export function print(
  { stdout }: CommandContext,
  { json }: { readonly json: boolean },
  result: object,
  text: string,
): void {
  stdout.write(json ? jsonText(apiJson(result)) : `${terminalText(text)}\n`);
}

/** Prints a line for each item, no faster than it is read. Ends when the reader has gone. */
export async function printLines<Item>(
  stdout: ByteSink,
  { json }: { readonly json: boolean },
  items: AsyncIterable<Item> | Iterable<Item>,
  textOf: (item: Item) => string,
): Promise<void> {
  for await (const item of items) {
    const line = terminalText(json ? JSON.stringify(apiJson(item) ?? null) : textOf(item));
    if (await new Promise((resolve) => stdout.write(`${line}\n`, resolve))) return;
  }
}

const SHOWN_CHARACTERS_MAX = 60;

export function shownValue(stored: Pick<StoredValue, "encoding" | "value">): string {
  if (stored.encoding === "base64") return `(${bytesOf(stored).length} bytes)`;
  const shown = [...stored.value.slice(0, 2 * SHOWN_CHARACTERS_MAX)];
  if (shown.length <= SHOWN_CHARACTERS_MAX) return stored.value;
  return `${shown.slice(0, SHOWN_CHARACTERS_MAX - 1).join("")}…`;
}

export function bytesOf({ encoding, value }: Pick<StoredValue, "encoding" | "value">): Uint8Array {
  return Buffer.from(value, encoding === "base64" ? "base64" : "utf8");
}

/** Formats the output of `--json`. */
export function jsonText(value: unknown): string {
  return `${terminalText(JSON.stringify(value, null, 2))}\n`;
}

export function keysText(count: number): string {
  return `${count} ${count === 1 ? "key" : "keys"}`;
}
