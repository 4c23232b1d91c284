import assert from "node:assert/strict";
import { test } from "node:test";
import { eventsOf } from "./events.ts";
import type { Member } from "./health.ts";

function timesOf(...noted: readonly (readonly number[])[]): readonly number[] {
  const members = noted.map((times, at) => {
    const events = times.map((atMs) => ({ atMs, text: "node 3 has become a voter" }));
    return { key: `${at}`, report: { events } as unknown as Member["report"] };
  });
  return eventsOf(members).map(({ atMs }) => atMs);
}

test("an event that recurs is listed each time, whichever member has missed it", () => {
  assert.deepEqual(timesOf([0, 900], [5, 905]), [900, 0]);
  assert.deepEqual(timesOf([0, 900], [5], [905]), [900, 0]);
  assert.deepEqual(timesOf([0], [600_000]), [600_000, 0]);
});
