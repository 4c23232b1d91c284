/** Turns the counters of the members into the points of the plots. */
import type { MemberReport } from "@caucus/client";

/** An hour, at one every two seconds. Beyond it, two neighbours become one. */
const POINTS_MAX = 1_800;

export interface Point {
  readonly atMs: number;
  readonly writes: number | null;
  readonly reads: number | null;
  readonly commitMs: number | null;
  readonly syncMs: number | null;
}

export interface Reading {
  readonly atMs: number;
  readonly reports: readonly MemberReport[];
}

type Counter = "revision" | "reads" | "commits" | "commitMicros" | "syncs" | "syncMicros";

export function pointBetween(before: Reading, now: Reading): Point {
  // The counters of a member that has restarted begin anew, and its catching up is no load.
  const rises = (name: Counter): number[] =>
    now.reports.flatMap(({ id, report }) => {
      const old = before.reports.find((other) => other.id === id)?.report;
      return report && old && report.syncs >= old.syncs && report[name] >= old[name]
        ? report[name] - old[name]
        : [];
    });
  const total = (name: Counter): number => rises(name).reduce((sum, rise) => sum + rise, 0);
  const mean = (time: Counter, count: Counter): number | null =>
    total(count) > 0 ? total(time) / total(count) / 1_000 : null;
  const latest = ({ reports }: Reading): number =>
    Math.max(0, ...reports.map(({ report }) => report?.revision ?? 0));
  const seconds = (now.atMs - before.atMs) / 1_000;
  const isKnown = rises("revision").length > 0;
  return {
    atMs: now.atMs,
    writes: isKnown ? Math.max(0, latest(now) - latest(before)) / seconds : null,
    reads: isKnown ? total("reads") / seconds : null,
    commitMs: mean("commitMicros", "commits"),
    syncMs: mean("syncMicros", "syncs"),
  };
}

export function withPoint(points: readonly Point[], point: Point): readonly Point[] {
  return [...(points.length < POINTS_MAX ? points : points.filter((_, at) => at % 2 === 1)), point];
}
