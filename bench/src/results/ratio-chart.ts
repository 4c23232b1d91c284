import { medianOf } from "../report/median.ts";
import { GROUPS, type ResultRow, type Results, rounded, rowsOf } from "./results.ts";

const WIDTH = 800;
const LINE_HEIGHT = 24;
const TOP = 60;
/** The position of the ratio 1, and the length of the longest bar. */
const [CENTER, BAR_MAX] = [550, 190];
const [LESS, MORE] = ["#0969da", "#bc4c00"];

/** An SVG with a bar for each ratio. The scale is logarithmic, so a win and a loss by the same factor are equally long. */
export function ratioChart(results: Results): string {
  const groups = GROUPS.map((group) => ({ title: group.title, rows: rowsOf(results, group) }));
  const logOf = ({ ratios }: ResultRow): number => Math.log(medianOf(ratios));
  const logMax = Math.max(1, ...groups.flatMap(({ rows }) => rows.map(logOf).map(Math.abs)));
  const lines = groups.flatMap(({ rows, title }) => [
    `<text x="16" font-weight="bold">${title}</text>`,
    ...rows.map((row) => barOf(row, Math.round((BAR_MAX * logOf(row)) / logMax))),
  ]);
  const height = TOP + LINE_HEIGHT * lines.length;
  const title = `Time, memory or disk: ${results.systems.join(" ÷ ")}, on a logarithmic scale`;
  return `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" viewBox="0 0 ${WIDTH} ${height}" font-family="sans-serif" font-size="14">
<title>${title}</title>
<rect width="100%" height="100%" fill="white"/>
<text x="16" y="26">${title}</text>
<text x="${CENTER - 10}" y="46" text-anchor="end" fill="${LESS}">← Caucus needs less</text>
<text x="${CENTER + 10}" y="46" fill="${MORE}">Caucus needs more →</text>
<path d="M${CENTER} 32V${height - 8}" stroke="gray"/>
${lines.map((line, at) => `<g transform="translate(0 ${TOP + 8 + LINE_HEIGHT * at})">${line}</g>`).join("\n")}
</svg>
`;
}

function barOf({ name, ratios }: ResultRow, length: number): string {
  const [colour, anchor, gap] =
    length < 0 ? ([LESS, "end", -6] as const) : ([MORE, "start", 6] as const);
  return [
    `<text x="32">${name}</text>`,
    `<path d="M${CENTER} -5h${length}" stroke="${colour}" stroke-width="16"/>`,
    `<text x="${CENTER + length + gap}" text-anchor="${anchor}">${rounded(medianOf(ratios))}</text>`,
  ].join("");
}
