/** Keeps text of users and other machines from steering a terminal, or from reordering what it shows. */
import { printable } from "@caucus/base";
import type { TextSink } from "../console-logger.ts";
import type { ByteSink } from "./command.ts";

/** Joiners are not among these, because emoji and many scripts need them. */
const STEERING =
  /(?![\n\t]|\r\n)[\p{Cc}\p{Zl}\p{Zp}\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]/gu;

/** What Caucus itself sends: colours, and the start and end of a progress bar. */
const OWN = `\\r|${"\u001b"}\\[(?:[\\d;]*m|K)`;
const OWN_OR_STEERING = new RegExp(`(${OWN})|${STEERING.source}`, "gu");

/** Escapes all that steers, apart from tabs and line ends. */
export function terminalText(text: string): string {
  return text.replaceAll(STEERING, printable);
}

function keepingOwn(text: string): string {
  return text.replaceAll(OWN_OR_STEERING, (found, own?: string) => own ?? printable(found));
}

/**
 * The net below every message. It has to let colours pass, so text of others still goes through
 * {@link terminalText} or `printable` first. JSON keeps its meaning.
 */
export function guardedErrors(sink: TextSink): TextSink {
  return { isTTY: sink.isTTY === true, write: (text) => sink.write(keepingOwn(text)) };
}

/** The same for standard output, if that is a terminal. A pipe or file gets every byte as it is. */
export function guardedOutput(sink: ByteSink): ByteSink {
  if (sink.isTTY !== true) return sink;
  // A chunk of a log may end within a character.
  const decoder = new (process.getBuiltinModule("node:string_decoder").StringDecoder)();
  return {
    isTTY: true,
    write: (chunk: string | Uint8Array, done?: (error?: Error | null) => void) =>
      sink.write(
        typeof chunk === "string"
          ? decoder.end() + keepingOwn(chunk)
          : terminalText(decoder.write(chunk)),
        done,
      ),
  };
}
