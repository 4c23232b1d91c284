/** Prints the chart, or the page `main` or `all` with new tables between its marks. */
import { readFileSync } from "node:fs";
import { mainTable, systemsLine } from "./main-table.ts";
import { TABLES } from "./page-tables.ts";
import { ratioChart } from "./ratio-chart.ts";
import { type Results, readResults } from "./results.ts";

function pageOf(path: string, tables: typeof TABLES, results: Results): string {
  let page = readFileSync(new URL(`../../../${path}`, import.meta.url), "utf8");
  for (const [name, tableOf] of Object.entries(tables)) {
    const mark = `<!-- ${name}: generated from bench/results.json -->`;
    const generated = new RegExp(`(?<=${mark}\n).*?(?=<!-- end -->)`, "s");
    if (!generated.test(page)) throw new Error(`${path} lacks ${mark}`);
    page = page.replace(generated, () => `\n${tableOf(results)}\n\n`);
  }
  return page;
}

const PRINTERS = {
  chart: ratioChart,
  main: (results: Results): string =>
    pageOf("docs/performance.md", { main: mainTable, systems: systemsLine }, results),
  all: (results: Results): string => pageOf("bench/results.md", TABLES, results),
};

process.stdout.write(PRINTERS[process.argv[2] as keyof typeof PRINTERS](readResults()));
