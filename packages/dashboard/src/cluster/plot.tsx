/** One figure over time, with its latest value or the one under the pointer. */
import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import Chart from "uplot";
import { moment, number } from "../parts/words.ts";
import type { Point } from "./samples.ts";

const HEIGHT_PX = 110;
/** The time axis is never shorter, so that the first points don't race across it. */
const SPAN_S_MIN = 60;

interface PlotProps {
  readonly title: string;
  readonly unit: string;
  readonly points: readonly Point[];
  readonly of: Exclude<keyof Point, "atMs">;
}

export function Plot({ of, points, title, unit }: PlotProps): VNode {
  const box = useRef<HTMLDivElement>(null);
  const chart = useRef<Chart | undefined>(undefined);
  const [pointed, setPointed] = useState<number>();
  useEffect(() => {
    const element = box.current as HTMLDivElement;
    const made = new Chart(optionsOf(element, setPointed), [[], []], element);
    chart.current = made;
    const observer = new ResizeObserver(() =>
      made.setSize({ width: element.clientWidth, height: HEIGHT_PX }),
    );
    observer.observe(element);
    return () => {
      observer.disconnect();
      made.destroy();
    };
  }, []);
  useEffect(
    () =>
      chart.current?.setData([
        points.map(({ atMs }) => atMs / 1_000),
        points.map((point) => point[of]),
      ]),
    [points],
  );
  const point = points.at(pointed ?? -1);
  const value = point?.[of] ?? undefined;
  return (
    <figure class="panel plot">
      <figcaption>
        <span>
          {title}
          {pointed !== undefined && point && ` at ${moment(point.atMs)}`}
        </span>
        <strong>
          {value === undefined ? "–" : rounded(value)} <small>{unit}</small>
        </strong>
      </figcaption>
      <div ref={box} aria-hidden="true" />
    </figure>
  );
}

function rounded(value: number): string {
  return number(value < 10 ? Math.round(value * 10) / 10 : Math.round(value));
}

function optionsOf(
  element: HTMLElement,
  point: (index: number | undefined) => void,
): Chart.Options {
  // Read at each drawing, because the colour scheme can change.
  const colour = (name: string) => (): string => getComputedStyle(element).getPropertyValue(name);
  const axis = {
    stroke: colour("--faint"),
    font: `11px ${getComputedStyle(element).fontFamily}`,
    ticks: { show: false },
  };
  return {
    width: element.clientWidth,
    height: HEIGHT_PX,
    padding: [8, 24, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false } },
    hooks: { setCursor: [({ cursor }) => point(cursor.idx ?? undefined)] },
    scales: {
      x: { range: ({ data: [times] }) => spanOf(times[0], times[times.length - 1]) },
      y: { range: (_chart, _min, max) => [0, Math.max(1, (max ?? 0) * 1.15)] },
    },
    axes: [
      {
        ...axis,
        size: 22,
        space: 90,
        grid: { show: false },
        values: (_chart, times) => times.map((time) => moment(time * 1_000).slice(-8)),
      },
      {
        ...axis,
        size: 44,
        space: 28,
        grid: { stroke: colour("--line"), width: 1 },
        values: (_chart, values) => values.map(rounded),
      },
    ],
    series: [
      {},
      {
        stroke: colour("--accent"),
        fill: colour("--accent-wash"),
        width: 1.5,
        points: { show: false },
      },
    ],
  };
}

function spanOf(first = Date.now() / 1_000, last = first): [number, number] {
  return [Math.min(first, last - SPAN_S_MIN), last];
}
