/** The parts of bench/results.md that are generated. */
import { medianOf } from "../report/median.ts";
import { WAITS } from "../round-trips/waits.ts";
import { type Part, type Results, ratioOf, rounded, runsOf } from "./results.ts";
import { wideRatios } from "./wide-rows.ts";

/** The row's name on the page, its unit there, and its part and how its name begins in that. */
type Cost = readonly [string, "ms" | "s" | "MB", Part, string];

const LARGE_STORE: readonly Cost[] = [
  ["peak memory", "MB", "large", "peak memory, MB"],
  ["disk usage", "MB", "large", "disk used"],
  ["disk usage, if the values don't compress", "MB", "random", "disk used"],
  ["a restart after kill -9", "s", "large", "restart after"],
  ["deleting half of the keys", "s", "large", "delete half"],
];

const LISTS: readonly Cost[] = [
  ["600 different lists of 500 keys", "s", "lists", "600 lists"],
  ["another client's put meanwhile, median", "ms", "lists", "the bystander beside `lists`, median"],
  ["the same, 99th percentile", "ms", "lists", "the bystander beside `lists`, p99"],
];

const SMALL_CLUSTER: readonly Cost[] = [
  ["30,000 puts of 64 clients", "s", "rest", "30,000 puts"],
  ["60,000 gets of 64 clients", "s", "rest", "60,000 linearizable gets"],
  ["from kill -9 of the leader to the next put", "ms", "rest", "from kill -9"],
  ["memory of a member at rest", "MB", "rest", "memory of the largest node at rest"],
];

/** By the name in the page's mark. */
export const TABLES: Readonly<Record<string, (results: Results) => string>> = {
  wide: wideTable,
  apart: apartTable,
  large: (results) => costTable(results, "one node with 2 GB", LARGE_STORE),
  lists: (results) => costTable(results, "one node with 200 MB", LISTS),
  rest: (results) => costTable(results, "three new members", SMALL_CLUSTER),
  conditions: ({ conditions: { hasCachedCode, machine, node, systems }, parts }) =>
    tableOf(
      ["measured", "with"],
      [
        ["systems", systems.join(", ")],
        ["machine", machine],
        ["Node.js", `${node}, ${hasCachedCode ? "with" : "without"} V8's cached code`],
        ...Object.values(parts).map(({ command }) => [
          "command",
          `\`npm run bench -- ${command}\``,
        ]),
      ],
    ),
};

function wideTable(results: Results): string {
  const columns = (["etcd", "Consul"] as const).flatMap((peer) =>
    [true, false].map((isSmall) => ({ peer, isSmall })),
  );
  const rows = [...wideRatios(results)].flatMap(([feature, ratios]) => [
    [`**${feature}**`, ...columns.map(() => "")],
    ...[...new Set(ratios.map(({ step }) => step))].map((step) => [
      step,
      ...columns.map(({ isSmall, peer }) => {
        const found = ratios.find(
          (each) => each.step === step && each.peer === peer && each.isSmall === isSmall,
        );
        return found === undefined ? "" : rounded(found.ratio);
      }),
    ]),
  ]);
  const titles = columns.map(({ isSmall, peer }) => `÷ ${peer}, ${isSmall ? "small" : "large"}`);
  return tableOf(["time of Caucus", ...titles], rows);
}

function apartTable(results: Results): string {
  const columns = [40, 10, 2].flatMap((ms) => ["quiet", "busy"].map((load) => `${load}, ${ms} ms`));
  const rows = Object.keys(WAITS).map((title) => [
    title,
    ...columns.map((column) => rounded(ratioOf(runsOf(results, "apart", `${title}, ${column}`)))),
  ]);
  return tableOf(["time of Caucus ÷ etcd's", ...columns], rows);
}

function costTable(results: Results, title: string, costs: readonly Cost[]): string {
  const rows = costs.map(([name, unit, part, start]) => {
    const runs = runsOf(results, part, start);
    const figures = runs.map(
      (each) => `${rounded(medianOf(each) / (unit === "s" ? 1_000 : 1))} ${unit}`,
    );
    return [name, ...figures, rounded(ratioOf(runs))];
  });
  return tableOf([title, "Caucus", "etcd", "ratio"], rows);
}

export function tableOf(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const lineOf = (cells: readonly string[]): string => `| ${cells.join(" | ")} |`;
  return [lineOf(head), `|${"---|".repeat(head.length)}`, ...rows.map(lineOf)].join("\n");
}
