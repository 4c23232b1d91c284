/** Prints the chart, or docs/performance.md with new tables between their marks. */
import { readFileSync } from "node:fs";
import { TABLES } from "./page-tables.ts";
import { ratioChart } from "./ratio-chart.ts";
import { type Results, readResults } from "./results.ts";

const PAGE = new URL("../../../docs/performance.md", import.meta.url);

function pageOf(results: Results): string {
  let page = readFileSync(PAGE, "utf8");
  for (const [name, tableOf] of Object.entries(TABLES)) {
    const mark = `<!-- ${name}: generated from bench/results.json -->`;
    const generated = new RegExp(`(?<=${mark}\n).*?(?=<!-- end -->)`, "s");
    if (!generated.test(page)) throw new Error(`docs/performance.md lacks ${mark}`);
    page = page.replace(generated, () => `\n${tableOf(results)}\n\n`);
  }
  return page;
}

process.stdout.write((process.argv[2] === "chart" ? ratioChart : pageOf)(readResults()));
