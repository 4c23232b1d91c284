import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { parseTime, timeText } from "./given-time.ts";

/** Half past midnight in Berlin, on the day after summer time began. */
const NOW_MS = Date.parse("2026-03-29T22:30:00Z");

function inBerlin(t: TestContext) {
  const { TZ } = process.env;
  process.env["TZ"] = "Europe/Berlin";
  t.after(() => (TZ === undefined ? delete process.env["TZ"] : Object.assign(process.env, { TZ })));
}

test("times are read as people type them, in the machine's zone unless they name one", (t) => {
  inBerlin(t);
  const expected = {
    now: "29T22:30",
    "10m ago": "29T22:20",
    "10m": "29T22:20",
    " 1 Hour  30 minutes ago": "29T21:00",
    "1h30m ago": "29T21:00",
    "1.5d ago": "28T10:30",
    "0:05": "29T22:05",
    "14:05": "29T12:05",
    "2:05 PM": "29T12:05",
    "12:10am": "29T22:10",
    "1:00": "29T00:00",
    "14:05:09 UTC": "29T14:05:09",
    "23:00Z": "28T23:00",
    "today 14:05": "30T12:05",
    yesterday: "28T23:00",
    "2026-03-02": "01T23:00",
    "2026-03-01 14:05": "01T13:05",
    "2026-03-01T14:05:00.123456789Z": "01T14:05:00.123",
    "2026-03-01t14:05:00+05:30": "01T08:35",
    "2026-03-01 14:05:00 -0800": "01T22:05",
  };
  for (const [text, utc] of Object.entries(expected))
    assert.equal(parseTime(text, NOW_MS), Date.parse(`2026-03-${utc}Z`), text);
  assert.equal(timeText(NOW_MS + 999), "2026-03-30T00:30:00.999+02:00");
});

test("a time that a clock showed twice is the last one that has passed, and a printed time is read back", (t) => {
  inBerlin(t);
  const at = (utc: string) => Date.parse(`2026-10-25T${utc}Z`);
  for (const [text, now, meant] of [
    ["02:30", "00:40", "00:30"],
    ["02:30", "01:20", "00:30"],
    ["02:30", "01:40", "01:30"],
    ["03:30", "12:00", "02:30"],
    ["2026-10-25 02:30", "12:00", "01:30"],
    ["02:30+02:00", "12:00", "00:30"],
  ] as const) {
    assert.equal(parseTime(text, at(now)), at(meant), `${text} at ${now}`);
    assert.equal(parseTime(timeText(at(meant) + 999), at("12:00")), at(meant) + 999);
  }
});

test("a revision, a unit that could mean two things and a time that never was are no times", (t) => {
  inBerlin(t);
  const bad =
    ",1405,ago,10 ago,1 month ago,5ms ago,-5m,10m later,24:00,13:00pm,14:60,14:05 CET,2026-02-30,2026-03-29 02:30,1969-12-30,99999w ago,03/01/2026";
  for (const text of bad.split(",")) assert.equal(parseTime(text, NOW_MS), undefined, text);
});
