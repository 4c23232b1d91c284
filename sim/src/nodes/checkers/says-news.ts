import type { Report } from "../../kernel/violation.ts";
import type { NodesChecker } from "./nodes-checker.ts";

const WINDOW_MS = 10_000;

/**
 * How often a message may appear in the window. It may be repeated once, because a decision may
 * have to be taken again after a failure.
 */
const TIMES_MAX = 2;

/** N49: No node keeps logging the same message just because a duration in it has grown. */
export function saysNews(report: Report): NodesChecker {
  const said = new Map<string, readonly { readonly text: string; readonly atMs: number }[]>();
  return {
    // A new process can't know what the last one has said.
    started({ key }) {
      for (const sentence of said.keys()) if (sentence.startsWith(`${key} `)) said.delete(sentence);
    },
    says({ key, label }, text, nowMs) {
      const timeless = text.replace(/\d+(\.\d+)?(?= m?s\b)/g, "some");
      if (timeless === text) return;
      const sentence = `${key} ${timeless}`;
      const lately = (said.get(sentence) ?? []).filter(
        (line) => line.atMs > nowMs - WINDOW_MS && line.text !== text,
      );
      said.set(sentence, [...lately, { text, atMs: nowMs }]);
      if (lately.length < TIMES_MAX) return;
      report(`node ${label} logs ${lately.length + 1} times in ${WINDOW_MS} ms: ${text}`);
    },
  };
}
