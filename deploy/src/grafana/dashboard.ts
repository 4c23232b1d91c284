/** Lays the panels out, in the JSON that Grafana imports. */
import { type Panel, ROWS } from "./panels.ts";

const COLUMNS = 24;
const HEIGHTS = { stat: 4, timeseries: 8 } as const;
const datasource = { type: "prometheus", uid: "$datasource" };

function placed(
  { by, expression, title, type, unit }: Panel,
  x: number,
  y: number,
  w: number,
): object {
  const isStat = type === "stat";
  return {
    type,
    title,
    datasource,
    gridPos: { x, y, w, h: HEIGHTS[type] },
    // By default, Grafana shows every number above 80 in red.
    fieldConfig: { defaults: { unit, min: 0, color: { mode: "palette-classic" } }, overrides: [] },
    // An instant query, or a dead cluster would keep showing its last good value.
    targets: [{ refId: "A", expr: expression, instant: isStat, legendFormat: by && `{{${by}}}` }],
  };
}

function layOut(): object[] {
  const panels: object[] = [];
  let y = 0;
  for (const [title, row] of Object.entries(ROWS)) {
    const width = Math.floor(COLUMNS / row.length);
    panels.push({ type: "row", title, gridPos: { x: 0, y, w: COLUMNS, h: 1 } });
    panels.push(...row.map((panel, at) => placed(panel, at * width, y + 1, width)));
    y += 1 + Math.max(...row.map(({ type }) => HEIGHTS[type]));
  }
  return panels.map((panel, at) => ({ id: at + 1, ...panel }));
}

export const DASHBOARD: object = {
  uid: "caucus",
  title: "Caucus",
  schemaVersion: 39,
  refresh: "30s",
  time: { from: "now-3h", to: "now" },
  templating: {
    list: [
      { name: "datasource", label: "Data source", type: "datasource", query: "prometheus" },
      {
        name: "job",
        label: "Cluster",
        type: "query",
        datasource,
        query: "label_values(caucus_info, job)",
        refresh: 2,
      },
    ],
  },
  panels: layOut(),
};
