import { invalid, quote } from "@caucus/server/http";

const UNIT_MS = { ns: 1e-6, us: 1e-3, µs: 1e-3, μs: 1e-3, ms: 1, s: 1e3, m: 6e4, h: 36e5 } as const;
const PART = /(\d+(?:\.\d*)?|\.\d+)(ns|us|\u00b5s|\u03bcs|ms|s|m|h)/g;
const LENGTH_MAX = 64;

/** Reads a duration as Go writes it, or a number of nanoseconds. Rounds up to whole ms. */
export function durationMs(field: string, given: unknown): number {
  return Math.ceil(exactMs(field, given));
}

/** Like `durationMs`, in whole ns. */
export function durationNs(field: string, given: unknown): number {
  const ms = exactMs(field, given);
  return typeof given === "number" ? Math.floor(given) : Math.round(ms * 1e6);
}

function exactMs(field: string, given: unknown): number {
  if (typeof given === "number" && given >= 0) return given / 1e6;
  if (given === "0" || given === "") return 0;
  if (typeof given !== "string" || given.length > LENGTH_MAX || given.replace(PART, "") !== "") {
    throw invalid(
      `${field} must be a duration with a unit, such as 10s or 1m30s, not ${quote(given)}`,
    );
  }
  let totalMs = 0;
  for (const [, number, unit] of given.matchAll(PART)) {
    totalMs += Number(number) * UNIT_MS[unit as keyof typeof UNIT_MS];
  }
  // As a float, 1.1 s is a little more than 1,100 ms.
  return Number(totalMs.toPrecision(15));
}

/** Writes a duration as Go does, such as `1m30s`. Terraform compares these texts. */
export function durationText(ns: number): string {
  if (ns === 0) return "0s";
  if (ns < 1e9) return ns < 1e3 ? `${ns}ns` : ns < 1e6 ? `${ns / 1e3}µs` : `${ns / 1e6}ms`;
  const [hours, minutes] = [Math.floor(ns / 36e11), Math.floor(ns / 6e10) % 60];
  return `${hours > 0 ? `${hours}h` : ""}${ns >= 6e10 ? `${minutes}m` : ""}${(ns % 6e10) / 1e9}s`;
}
