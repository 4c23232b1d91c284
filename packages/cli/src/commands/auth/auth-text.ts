/** How `caucus auth` reads and prints lists, dates and limits. */
import type { IntegerOption } from "@caucus/cli-base";

export function namesIn(list: string | undefined): readonly string[] {
  return list?.split(",").map((name) => name.trim()) ?? [];
}

export function namesText(names: readonly string[]): string {
  return names.join(",") || "none";
}

export function dateText(atMs: number | undefined): string {
  return atMs === undefined ? "never" : new Date(atMs).toISOString().replace(/\.\d+/, "");
}

export function limitOption(doc: string): IntegerOption {
  return { type: "integer", min: 0, settableBy: "flag", defaultText: "as it is, or no limit", doc };
}
