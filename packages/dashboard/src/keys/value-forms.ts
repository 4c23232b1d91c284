/** A value as text, as JSON or in hexadecimal. */
import { CaucusError } from "@caucus/client";

export const FORMS = ["text", "JSON", "hex"] as const;
export type Form = (typeof FORMS)[number];

const LINE_BYTES = 16;
const JSON_TOKENS = /"(?:[^"\\]|\\.)*"|[[{]\s*[\]}]|[[\]{},:]|[^\s[\]{},:"]+/g;
const INDENT_MAX = 32;

/** Undefined unless the bytes are UTF-8. */
export function textOf(bytes: Uint8Array): string | undefined {
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return undefined;
  }
}

export function hexOf(bytes: Uint8Array): string {
  const gapAfter = (at: number): string => (at % LINE_BYTES === LINE_BYTES - 1 ? "\n" : " ");
  return Array.from(bytes, (byte, at) => byte.toString(16).padStart(2, "0") + gapAfter(at))
    .join("")
    .trimEnd();
}

/** Undefined if the value has no such form. */
export function shownAs(form: Form, bytes: Uint8Array): string | undefined {
  if (form === "hex") return hexOf(bytes);
  const text = textOf(bytes);
  return form === "text" || text === undefined ? text : indented(text);
}

export function bestForm(bytes: Uint8Array): Form {
  const text = textOf(bytes);
  if (text === undefined || /[^\P{Cc}\t\n\r]/u.test(text)) return "hex";
  return /^\s*[[{]/.test(text) && isJson(text) ? "JSON" : "text";
}

/** A text field has only line feeds, so `crlf` is text whose lines get their carriage returns back. */
export type EditedForm = "text" | "crlf" | "hex";

/** The form in which a text field keeps every byte. For mixed line ends, that is hex. */
export function editedAs(bytes: Uint8Array): EditedForm {
  if (bestForm(bytes) === "hex") return "hex";
  if (!bytes.includes(0x0d)) return "text";
  return /\r(?!\n)|(?<!\r)\n/.test(textOf(bytes) ?? "") ? "hex" : "crlf";
}

export function fieldTextOf(form: EditedForm, bytes: Uint8Array): string {
  return form === "hex" ? hexOf(bytes) : (textOf(bytes) ?? "").replaceAll("\r\n", "\n");
}

/** @throws CaucusError `invalid_argument` */
export function bytesOf(form: EditedForm, text: string): Uint8Array {
  if (form !== "hex")
    return new TextEncoder().encode(form === "crlf" ? text.replaceAll("\n", "\r\n") : text);
  const digits = text.replace(/\s/g, "");
  if (!isHex(digits)) {
    throw new CaucusError("invalid_argument", "hex must be pairs of the digits 0 to 9 and a to f");
  }
  return Uint8Array.from(digits.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
}

export function isHex(text: string): boolean {
  const digits = text.replace(/\s/g, "");
  return !/[^0-9a-f]/i.test(digits) && digits.length % 2 === 0;
}

export function isSame(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && a.every((byte, at) => byte === b[at]);
}

export function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Only spaces change. Parsing and writing it again would round large numbers. */
function indented(text: string): string | undefined {
  if (!isJson(text)) return undefined;
  let depth = 0;
  const newLine = (): string => `\n${"  ".repeat(Math.min(depth, INDENT_MAX))}`;
  const pieces = (text.match(JSON_TOKENS) ?? []).map((token) => {
    if (token === "{" || token === "[") depth++;
    if (token === "}" || token === "]") depth--;
    if (token === "{" || token === "[" || token === ",") return token + newLine();
    return token === "}" || token === "]" ? newLine() + token : token === ":" ? ": " : token;
  });
  return pieces.join("");
}
