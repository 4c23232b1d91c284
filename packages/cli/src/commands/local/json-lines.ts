import type { ByteSink } from "../../framework/command/command.ts";

/** What has no line end after this many characters counts as a line. */
const LINE_MAX = 1_024 * 1_024;

/**
 * Passes on a log as one JSON object per line. A log also has plain text, such as the last words of a
 * node, which becomes `{"msg": …}`. A line is held back until it is whole.
 */
export function asJsonLines(sink: ByteSink): ByteSink {
  const decoder = new TextDecoder();
  let rest = "";
  return {
    write(chunk) {
      const lines = (rest + decoder.decode(Buffer.from(chunk), { stream: true })).split("\n");
      rest = (lines.at(-1) ?? "").length > LINE_MAX ? "" : (lines.pop() ?? "");
      for (const line of lines) {
        if (line.trim() !== "")
          sink.write(`${isObject(line) ? line : JSON.stringify({ msg: line })}\n`);
      }
    },
  };
}

function isObject(line: string): boolean {
  try {
    return line.startsWith("{") && JSON.parse(line) !== undefined;
  } catch {
    return false;
  }
}
