import {
  formatAddress,
  holdsSecret,
  isInRange,
  parseAddress,
  parseNetworkAddress,
  printable,
} from "@caucus/base";
import { parseTime } from "./given-time.ts";
import { allowedText, isList, type OptionSpec, type OptionValue } from "./option-schema.ts";

export type ParsedValue =
  | { readonly kind: "value"; readonly value: OptionValue }
  | { readonly kind: "error"; readonly message: string };

/**
 * Parses the texts given for one option. `name` is the option as the user wrote it, for messages.
 * Only lists accept more than one text.
 */
export function parseValue(name: string, spec: OptionSpec, texts: readonly string[]): ParsedValue {
  if (spec.type === "tables") return { kind: "value", value: texts };
  if (spec.settableBy !== "environment" && texts.some(holdsSecret)) {
    return { kind: "error", message: `${name} must be ${allowedText(spec)}, not a secret` };
  }
  if (isList(spec)) return parseList(name, spec, texts);
  const [text, ...more] = texts;
  if (text === undefined) return { kind: "error", message: `${name} needs a value` };
  if (more.length > 0) {
    return { kind: "error", message: `${name} must be set only once, not ${texts.length} times` };
  }
  const isName = spec.type === "text" && !spec.isKey && spec.settableBy !== "environment";
  const control = spec.type === "path" || isName ? controlProblem(name, text) : undefined;
  if (control !== undefined) return { kind: "error", message: control };
  if (spec.type === "address" && spec.takesSeveral) {
    const list = parseList(name, spec, texts);
    return list.kind === "error" ? list : { kind: "value", value: String(list.value) };
  }
  const value = parseOne(spec, text);
  return value === undefined ? badValue(name, spec, text) : { kind: "value", value };
}

const CONTROL_NAMES: Readonly<Record<string, string>> = {
  "\t": "a tab",
  "\n": "a line break",
  "\r": "a carriage return",
};

/** In a path or a name, these come from backslashes within double quotes, or from CRLF in a script. */
export function controlProblem(name: string, text: string): string | undefined {
  const found = [...new Set(text.match(/\p{Cc}/gu))];
  if (found.length === 0) return undefined;
  const names = found.map((one) => CONTROL_NAMES[one] ?? printable(one)).join(" and ");
  const hint = text.endsWith("\r")
    ? "the script or file may have the line ends of Windows"
    : "text with backslashes needs single quotes";
  const shown = printable(JSON.stringify(text.slice(0, VALUE_SHOWN_MAX)));
  return `${name} must have no control characters, but ${shown} has ${names}; ${hint}`;
}

function parseOne(spec: OptionSpec, text: string): OptionValue {
  switch (spec.type) {
    case "flag":
      return text === "true" ? true : text === "false" ? false : undefined;
    case "integer": {
      if (spec.takesTime && parseTime(text, Date.now()) !== undefined) return text;
      const value = /^-?\d+$/.test(text) ? Number(text) : undefined;
      return isInRange(spec, value) ? value : undefined;
    }
    case "number": {
      const value = /^\d+(\.\d+)?$/.test(text) ? Number(text) : undefined;
      return isInRange(spec, value) ? value : undefined;
    }
    case "choice":
    case "choice-list":
      return spec.choices.includes(text) ? text : undefined;
    case "text":
      return text.trim() === "" || Buffer.byteLength(text) > (spec.bytesMax ?? Infinity)
        ? undefined
        : text;
    case "path":
      return text.trim() === "" || text === "~" || text.startsWith("~/") ? undefined : text;
    case "address":
    case "address-list": {
      const address = spec.type === "address" ? parseNetworkAddress(text) : parseAddress(text);
      return address === undefined ? undefined : formatAddress(address);
    }
    case "endpoint-list":
      return parseEndpoint(text);
    case "host-list":
      return /^[a-z0-9_]([a-z0-9_.-]*[a-z0-9_])?$/i.test(text) ? text.toLowerCase() : undefined;
    case "origin-list":
      return text === "*" || isOrigin(text) ? text : undefined;
    case "text-list":
    case "tables":
      return text === "" ? undefined : text;
    case "pair-list":
      return /^[\w-]+=\P{Cc}*$/u.test(text) ? text : undefined;
  }
}

function parseList(name: string, spec: OptionSpec, texts: readonly string[]): ParsedValue {
  const values: string[] = [];
  if (spec.type === "choice-list" && texts.length === 1 && texts[0]?.trim() === "none") {
    return { kind: "value", value: [] };
  }
  const parts = texts
    .flatMap((part) => (spec.type === "pair-list" ? pairsIn(part) : part.split(",")))
    .map((part) => part.trim());
  for (const text of spec.type === "text-list" ? texts : parts) {
    const control = spec.type === "text-list" ? controlProblem(name, text) : undefined;
    if (control !== undefined) return { kind: "error", message: control };
    const value = parseOne(spec, text);
    if (typeof value !== "string") return badValue(name, spec, text);
    if (!values.includes(value)) values.push(value);
  }
  return { kind: "value", value: values };
}

/**
 * A comma separates pairs only before `KEY=`, and not within a value that has pairs of its own, as
 * the query of a URL does. The padding of base64 is no such pair.
 */
function pairsIn(text: string): readonly string[] {
  const pairs: string[] = [];
  for (const part of text.split(/,(?=\s*[\w-]+=)/)) {
    const isInValue = /^[^=]*=[^=]*=+[^=\s]/.test(pairs.at(-1) ?? "");
    pairs.push(isInValue ? `${pairs.pop()},${part}` : part);
  }
  return pairs;
}

/** Accepts only the exact form that browsers send, since origins are compared as text. */
function isOrigin(text: string): boolean {
  return /^https?:/.test(text) && URL.canParse(text) && new URL(text).origin === text;
}

/** The scheme defaults to `http`. The result has no path and no trailing slash. */
function parseEndpoint(text: string): string | undefined {
  const full = text.includes("://") ? text : `http://${text}`;
  if (!URL.canParse(full)) return undefined;
  const url = new URL(full);
  const plain = url.pathname === "/" && url.search === "" && url.hash === "" && url.username === "";
  if (!plain || (url.protocol !== "http:" && url.protocol !== "https:")) return undefined;
  return url.origin;
}

/** Messages truncate longer values. */
const VALUE_SHOWN_MAX = 200;

function badValue(name: string, spec: OptionSpec, text: string): ParsedValue {
  const shown = printable(JSON.stringify(text.slice(0, VALUE_SHOWN_MAX)));
  const rest = text.length > VALUE_SHOWN_MAX ? "…" : "";
  const hint = spec.type === "address" ? addressHint(text) : "";
  return {
    kind: "error",
    message: `${name} must be ${allowedText(spec)}, not ${shown}${rest}${hint}`,
  };
}

function addressHint(text: string): string {
  if (text.includes(",")) return "; this option takes only one address";
  const isPrefixWrong = parseAddress(text.replace(/\/\d+/, "")) !== undefined;
  return isPrefixWrong ? "; a network's prefix has at most 32 bits, or 128 in IPv6" : "";
}
