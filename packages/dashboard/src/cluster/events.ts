/** One list of the elections and changes that the members have seen. */
import type { Member } from "./health.ts";

/** Members note an event as it happens, each by its own clock. */
const SAME_WITHIN_MS = 60_000;

interface Event {
  readonly atMs: number;
  readonly text: string;
  readonly witnesses: Set<string>;
}

/** Newest first. The same text can recur, and each member may have missed some of them. */
export function eventsOf(members: readonly Pick<Member, "key" | "report">[]): readonly Event[] {
  const noted = members
    .flatMap(({ key, report }) => (report?.events ?? []).map((event) => ({ ...event, key })))
    .sort((a, b) => a.atMs - b.atMs);
  const events: Event[] = [];
  for (const { atMs, key, text } of noted) {
    const same = events.find(
      (each) =>
        each.text === text && atMs - each.atMs <= SAME_WITHIN_MS && !each.witnesses.has(key),
    );
    if (same) same.witnesses.add(key);
    else events.push({ atMs, text, witnesses: new Set([key]) });
  }
  return events.reverse();
}
