import { median, ratios } from "./figures.ts";
import type { CaseResult } from "./rounds.ts";

const COLUMNS = [
  "operation",
  "connections",
  "at",
  "value",
  "system",
  "per second (lowest to highest round)",
  "ratio",
  "p50 ms",
  "p99 ms",
  "p99.9 ms",
  "CPU µs",
];

export function tableHead(): string {
  return `| ${COLUMNS.join(" | ")} |\n|${"---|".repeat(COLUMNS.length)}`;
}

/**
 * One line per system. The ratio is shown next to each system that the first one is compared with.
 */
export function tableLines(result: CaseResult): string {
  const { at, connections, operation, valueBytes } = result.measured;
  const compared = ratios(result);
  return result.systems
    .map(({ name, rounds }, place) => {
      const rates = rounds.map(({ perSecond }) => Math.round(perSecond));
      const rate = Math.round(median(rounds, "perSecond"));
      const ratio = place === 0 ? "" : compared[place - 1];
      const times = (["medianMs", "p99Ms", "p999Ms"] as const).map((field) =>
        median(rounds, field).toFixed(1),
      );
      return [
        ...[operation, connections, at, `${valueBytes} B`, name],
        ...[`${rate} (${Math.min(...rates)} to ${Math.max(...rates)})`, ratio, ...times],
        median(rounds, "processorMicros").toFixed(0),
      ];
    })
    .map((cells) => `| ${cells.join(" | ")} |`)
    .join("\n");
}
