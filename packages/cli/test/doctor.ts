import assert from "node:assert/strict";
import { eventually } from "@caucus/base/testing";
import type { Finding } from "../src/commands/doctor/finding.ts";
import type { NodeProcess } from "../testing/index.ts";
import { runCommand } from "../testing/run-command.ts";

/** The findings of `caucus doctor` as lines such as `problem clock 2: …`. Checks exit code and advice. */
export async function doctor(flags: readonly string[]): Promise<string> {
  const { code, err, out } = await runCommand(["doctor", "--json", ...flags]);
  assert.equal(err, "");
  const findings: readonly Finding[] = JSON.parse(out).findings;
  assert.equal(code, findings.some(({ severity }) => severity === "problem") ? 15 : 0);
  assert.ok(findings.every(({ advice, severity }) => severity === "ok" || advice));
  return findings
    .map(
      ({ check, node, severity, text }) => `${severity} ${check}${node ? ` ${node}` : ""}: ${text}`,
    )
    .join("\n");
}

/** Waits until one run finds all of this. */
export async function finds(
  flags: readonly string[],
  ...patterns: readonly RegExp[]
): Promise<void> {
  await eventually("the findings", async () => {
    const found = await doctor(flags);
    for (const pattern of patterns) assert.match(found, pattern);
  });
}

export interface RequestLine {
  readonly msg: string;
  readonly totalMs: number;
  readonly diskMs: number;
  readonly quorumMs: number;
}

/** The header for a request, and the line that a node logs of it. */
export function traced(): {
  readonly headers: Record<string, string>;
  lineOf(node: NodeProcess): Promise<RequestLine>;
} {
  const id = crypto.randomUUID().replaceAll("-", "");
  return {
    headers: { traceparent: `00-${id}-00f067aa0ba902b7-01` },
    lineOf: (node) =>
      eventually("the line of the trace", () =>
        JSON.parse(node.output.split("\n").find((line) => line.includes(id)) ?? ""),
      ),
  };
}
