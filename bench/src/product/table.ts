import { median, processorRatios, ratios } from "./figures.ts";
import type { CaseResult } from "./rounds.ts";

export function tableHead(): string {
  const columns = [
    ...["operation", "connections", "at", "value", "system"],
    ...["per second (lowest to highest round)", "ratio", "p50 ms", "p99 ms", "p99.9 ms"],
    ...["CPU µs", "generator µs", "MB", "CPU ratio"],
  ];
  return `| ${columns.join(" | ")} |\n|${"---|".repeat(columns.length)}`;
}

/**
 * One line per system. The ratio is shown next to each system that the first one is compared with.
 */
export function tableLines(result: CaseResult): string {
  const { at, connections, operation, valueBytes } = result.measured;
  return result.systems
    .map(({ name, rounds }, place) => {
      const rates = rounds.map(({ perSecond }) => Math.round(perSecond));
      const rate = Math.round(median(rounds, "perSecond"));
      const ratio = place === 0 ? "" : ratios(result)[place - 1];
      const times = (["medianMs", "p99Ms", "p999Ms"] as const)
        .map((field) => median(rounds, field))
        .map((ms) => ms.toFixed(Math.abs(ms) < 1 ? 2 : 1));
      return [
        ...[operation, connections, at, `${valueBytes} B`, name],
        ...[`${rate} (${Math.min(...rates)} to ${Math.max(...rates)})`, ratio, ...times],
        ...(["processorMicros", "generatorMicros", "megabytes"] as const).map((field) =>
          median(rounds, field).toFixed(0),
        ),
        processorRatios(result)[place - 1] ?? "",
      ];
    })
    .map((cells) => `| ${cells.join(" | ")} |`)
    .join("\n");
}
