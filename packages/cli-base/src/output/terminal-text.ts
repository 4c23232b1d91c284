/** Keeps text of users and other machines from steering a terminal, or from reordering what it shows. */
import { terminalText } from "@caucus/base";
import type { ByteSink } from "../command/command.ts";
import type { TextSink } from "./console-logger.ts";

/** What Caucus itself sends: colours, and the start and end of a progress bar. */
const OWN = new RegExp(`(\\r|${"\u001b"}\\[(?:[\\d;]*m|K))`);

function keepingOwn(text: string): string {
  return text
    .split(OWN)
    .map((part, at) => (at % 2 === 0 ? terminalText(part) : part))
    .join("");
}

/**
 * The net below every message. It has to let colours pass, so text of others still goes through
 * {@link terminalText} or `printable` first. JSON keeps its meaning.
 */
export function guardedErrors(sink: TextSink): TextSink {
  return { isTTY: sink.isTTY === true, fd: sink.fd, write: (text) => sink.write(keepingOwn(text)) };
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
