/** The results as one self-contained page: a bar for each system, with a line for the spread. */
import { median, ratios } from "./figures.ts";
import type { CaseResult } from "./rounds.ts";

const WIDTH = 640;
const BAR_HEIGHT = 18;
const COLOURS = ["#2563eb", "#9ca3af", "#d97706"];

const STYLE = `body{font:15px/1.5 system-ui,sans-serif;max-width:52rem;margin:2rem auto;padding:0 1rem;color:#111}
h2{font-size:1rem;margin:1.5rem 0 .25rem}dt{float:left;width:10rem;color:#555}dd{margin-left:10rem}
text{font:12px system-ui,sans-serif}`;

export function htmlPage(
  surroundings: ReadonlyMap<string, string>,
  results: readonly CaseResult[],
): string {
  const facts = [...surroundings].map(
    ([name, text]) => `<dt>${name}</dt><dd>${escaped(text)}</dd>`,
  );
  return `<!doctype html><html lang="en"><meta charset="utf-8"><title>Caucus, measured</title>
<style>${STYLE}</style><h1>Caucus, measured</h1><dl>${facts.join("")}</dl>
${results.map(section).join("\n")}</html>
`;
}

function section(result: CaseResult): string {
  const { at, connections, operation, valueBytes } = result.measured;
  const compared = ratios(result);
  const title = `${operation}, ${connections} connections to ${at}, ${valueBytes} B`;
  return `<h2>${title} <small>${compared.join(", ")}</small></h2>${bars(result)}`;
}

function bars({ systems }: CaseResult): string {
  const highest = Math.max(
    ...systems.flatMap(({ rounds }) => rounds.map(({ perSecond }) => perSecond)),
  );
  const x = (perSecond: number): string => ((perSecond / highest) * WIDTH).toFixed(1);
  const lines = systems.map(({ name, rounds }, place) => {
    const y = place * (BAR_HEIGHT + 6);
    const rates = rounds.map(({ perSecond }) => perSecond);
    const rate = median(rounds, "perSecond");
    const middle = y + BAR_HEIGHT / 2;
    const label = `${name}: ${Math.round(rate)}/s, p99 ${median(rounds, "p99Ms").toFixed(1)} ms`;
    return `<rect y="${y}" width="${x(rate)}" height="${BAR_HEIGHT}" fill="${COLOURS[place]}" opacity=".35"/>
<line x1="${x(Math.min(...rates))}" x2="${x(Math.max(...rates))}" y1="${middle}" y2="${middle}" stroke="${COLOURS[place]}" stroke-width="3"/>
<text x="6" y="${middle + 4}">${escaped(label)}</text>`;
  });
  const height = systems.length * (BAR_HEIGHT + 6);
  return `<svg viewBox="0 0 ${WIDTH} ${height}" width="100%">${lines.join("")}</svg>`;
}

function escaped(text: string): string {
  return text.replaceAll("&", "&amp;").replaceAll("<", "&lt;");
}
