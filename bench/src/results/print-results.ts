/** Prints the chart, or docs/performance.md with a new table between its two marks. */
import { readFileSync } from "node:fs";
import { medianOf } from "../report/median.ts";
import { ratioChart } from "./ratio-chart.ts";
import { GROUPS, type Results, readResults, rounded, rowsOf } from "./results.ts";

const PAGE = new URL("../../../../docs/performance.md", import.meta.url);
const GENERATED = /(?<=<!-- generated from bench\/results\.json -->\n).*?(?=<!-- end -->)/s;

function pageOf(results: Results): string {
  const tables = GROUPS.flatMap((group) => [
    `| ${[group.title, ...results.systems].join(" | ")} | ratio | in each run |`,
    "|---|---|---|---|---|",
    ...rowsOf(results, group).map(({ figures, name, ratios }) => {
      const each = ratios.length === 1 ? "one run" : ratios.map(rounded).join(", ");
      return `| ${[name, ...figures, rounded(medianOf(ratios)), each].join(" | ")} |`;
    }),
    "",
  ]);
  const table = `
${tables.join("\n")}
The benchmarks ran on Node.js ${results.node}, ${results.hasCachedCode ? "with" : "without"} V8's cached code, on ${results.machine}.

`;
  const page = readFileSync(PAGE, "utf8");
  if (!GENERATED.test(page)) throw new Error("docs/performance.md lacks the marks of its table");
  return page.replace(GENERATED, () => table);
}

process.stdout.write((process.argv[2] === "chart" ? ratioChart : pageOf)(readResults()));
