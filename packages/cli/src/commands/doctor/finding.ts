import { printable } from "@caucus/base";

export interface Verdict {
  /** A `problem` does harm now, or will at the next start. A `warning` can wait until morning. */
  readonly severity: "ok" | "warning" | "problem";
  readonly text: string;
  /** What to do. Only `ok` has none. */
  readonly advice?: string;
  /** The id of the node that it is about, if there is one. */
  readonly node?: number;
}

export interface Finding extends Verdict {
  /** Programs may rely on these names, which docs/reference/diagnostics.md lists. */
  readonly check: string;
}

export function ok(text: string): Verdict {
  return { severity: "ok", text };
}

export function warning(text: string, advice: string): Verdict {
  return { severity: "warning", text, advice };
}

export function problem(text: string, advice: string): Verdict {
  return { severity: "problem", text, advice };
}

export function findingsOf(
  checks: Readonly<Record<string, readonly Verdict[]>>,
): readonly Finding[] {
  return Object.entries(checks).flatMap(([check, verdicts]) =>
    verdicts.map((verdict) => ({ check, ...verdict })),
  );
}

/** The worst come last, where a terminal still shows them. */
export function findingLines(findings: readonly Finding[]): readonly string[] {
  return ["ok", "warning", "problem"]
    .flatMap((wanted) => findings.filter(({ severity }) => severity === wanted))
    .flatMap(({ advice, check, node, severity, text }) => {
      const head = severity.padEnd(9) + check.padEnd(14);
      const line = `${head}${node === undefined ? "" : `node ${node}: `}${text}`;
      return advice === undefined ? [line] : [line, `${" ".repeat(head.length)}→ ${advice}`];
    })
    .map((line) => printable(line));
}

export function durationText(seconds: number): string {
  if (seconds < 1) return `${Number((seconds * 1_000).toFixed(1))} ms`;
  if (seconds < 120) return `${Math.round(seconds)} s`;
  if (seconds < 7_200) return `${Math.round(seconds / 60)} minutes`;
  return seconds < 172_800
    ? `${Math.round(seconds / 3_600)} hours`
    : `${Math.round(seconds / 86_400)} days`;
}
