import type { Results } from "./results.ts";
import { type WideRatio, wideRatios } from "./wide-rows.ts";

const [WIDTH, LINE_HEIGHT, TOP] = [800, 34, 96];
/** The ends of the axis. */
const [LEFT, RIGHT] = [260, 776];
const TICKS = [0.01, 0.03, 0.1, 0.3, 1, 3, 10, 30, 100];
const COLOURS = { etcd: "#0969da", Consul: "#bc4c00" } as const;

/** An SVG with a dot for each ratio. On its logarithmic scale, a win and a loss by the same factor are equally far from 1. */
export function ratioChart(results: Results): string {
  const features = [...wideRatios(results)];
  const logs = features.flatMap(([, ratios]) => ratios.map(({ ratio }) => Math.log(ratio)));
  const logMax = Math.max(1, ...logs.map(Math.abs));
  const xOf = (ratio: number): number =>
    Math.round(LEFT + ((RIGHT - LEFT) * (1 + Math.log(ratio) / logMax)) / 2);
  const bottom = TOP + LINE_HEIGHT * features.length;
  const ticks = TICKS.filter((tick) => Math.abs(Math.log(tick)) <= logMax).map(
    (tick) =>
      `<path d="M${xOf(tick)} ${TOP}V${bottom}" stroke="${tick === 1 ? "#57606a" : "#d8dee4"}"/><text x="${xOf(tick)}" y="${bottom + 18}" text-anchor="middle">${tick}</text>`,
  );
  const lines = features.map(([name, ratios], at) => {
    const dots = ratios.map((each) => dotOf(each, xOf(each.ratio), each.peer === "etcd" ? 11 : 23));
    return `<g transform="translate(0 ${TOP + LINE_HEIGHT * at})"><path d="M16 0H${RIGHT + 8}" stroke="#d8dee4"/><text x="16" y="22">${name}</text>${dots.join("")}</g>`;
  });
  const legend = (["etcd", "Consul"] as const)
    .flatMap((peer) => [true, false].map((isSmall) => ({ peer, isSmall })))
    .map(
      (kind, at) =>
        `${dotOf(kind, 21 + 180 * at, 47)}<text x="${32 + 180 * at}" y="52">${kind.peer}, ${kind.isSmall ? "small" : "large"} input</text>`,
    );
  const title = `The time of ${results.conditions.systems[0]} divided by its peer's, with a dot for each kind of work`;
  return `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" viewBox="0 0 ${WIDTH} ${bottom + 30}" font-family="sans-serif" font-size="14">
<title>${title}</title>
<rect width="100%" height="100%" fill="white"/>
<text x="16" y="26" font-weight="bold">${title}</text>
<text x="${xOf(1) - 10}" y="${TOP - 10}" text-anchor="end">← Caucus is faster</text>
<text x="${xOf(1) + 10}" y="${TOP - 10}">Caucus is slower →</text>
${[...legend, ...ticks, ...lines].join("\n")}
</svg>
`;
}

function dotOf(
  { isSmall, peer }: Pick<WideRatio, "isSmall" | "peer">,
  x: number,
  y: number,
): string {
  const colour = COLOURS[peer];
  return `<circle cx="${x}" cy="${y}" r="4" stroke="${colour}" stroke-width="1.5" fill="${isSmall ? "none" : colour}"/>`;
}
