/** Times as people type and read them. A time without a zone is one of this machine's zone. */

export const TIME_EXAMPLES = '"10m ago", 14:05, "2026-03-01 14:05" or 2026-03-01T14:05:00Z';

const UNITS: readonly (readonly [RegExp, number])[] = [
  [/^s(ec(ond)?s?)?$/, 1_000],
  [/^m(in(ute)?s?)?$/, 60_000],
  [/^h((ou)?rs?)?$/, 3_600_000],
  [/^d(ays?)?$/, 86_400_000],
  [/^w(eeks?)?$/, 604_800_000],
];

/** No zone sets its clocks back by more than this. */
const CLOCK_CHANGE_MS_MAX: number = 3 * 3_600_000;

const DAY = /(?<day>\d{4}-\d\d-\d\d|today|yesterday)/.source;
const CLOCK =
  /(?<hour>\d\d?):(?<minute>\d\d)(?::(?<second>\d\d)(?:[.,](?<fraction>\d{1,9}))?)? ?(?<half>[ap]m)?/
    .source;
const ZONE = /(?<zone>z|utc|gmt|(?<sign>[+-])(?<zoneHours>[01]\d):?(?<zoneMinutes>[0-5]\d)?)/
  .source;
const MOMENT = new RegExp(`^(?:${DAY}(?:[t ]|$))?(?:${CLOCK} ?${ZONE}?)?$`);

/** In ms since the epoch; undefined if the text is no time. A clock time alone is the last such one. */
export function parseTime(given: string, nowMs: number): number | undefined {
  const text = given.trim().toLowerCase().replace(/\s+/g, " ");
  const atMs = text === "now" ? nowMs : (timeAgo(text, nowMs) ?? moment(text, nowMs));
  return atMs !== undefined && atMs >= 0 ? atMs : undefined;
}

function timeAgo(text: string, nowMs: number): number | undefined {
  let agoMs = 0;
  const rest = text.replace(/(\d+(?:\.\d+)?) ?([a-z]+) ?/gy, (_, count: string, unit: string) => {
    agoMs += Number(count) * (UNITS.find(([name]) => name.test(unit))?.[1] ?? Number.NaN);
    return "";
  });
  return rest !== text && /^(ago)?$/.test(rest) ? Math.floor(nowMs - agoMs) : undefined;
}

function moment(text: string, nowMs: number): number | undefined {
  const parts = MOMENT.exec(text)?.groups;
  if (parts === undefined || text === "") return undefined;
  const {
    day,
    fraction = "",
    half,
    hour = "0",
    minute = "00",
    second = "00",
    sign,
    zone,
    zoneHours = 0,
    zoneMinutes = 0,
  } = parts;
  if (half !== undefined && Number(hour) > 12) return undefined;
  const hours = half === undefined ? hour : (Number(hour) % 12) + (half === "pm" ? 12 : 0);
  const clock = `${twoDigits(hours)}:${minute}:${second}.${fraction.padEnd(3, "0").slice(0, 3)}`;
  const offset =
    zone === undefined
      ? undefined
      : (sign === "-" ? -1 : 1) * (60 * Number(zoneHours) + Number(zoneMinutes));
  const on = (date: string): number | undefined => {
    const written = `${date}T${clock}`;
    const atMs = Date.parse(written + (offset === undefined ? "" : offsetText(offset)));
    // This refuses February 30, and the hour that is skipped when summer time begins.
    if (Number.isNaN(atMs) || wallText(atMs, offset) !== written) return undefined;
    // When summer time ends, a clock shows some times twice, and Date.parse gives the first.
    const againMs = atMs + (localOffset(atMs) - localOffset(atMs + CLOCK_CHANGE_MS_MAX)) * 60_000;
    return againMs <= nowMs && wallText(againMs, offset) === written ? againMs : atMs;
  };
  const today = wallText(nowMs, offset).slice(0, 10);
  const yesterday = wallText(Date.parse(today) - 1, 0).slice(0, 10);
  if (day !== undefined) return on({ today, yesterday }[day] ?? day);
  return on((on(today) ?? 0) > nowMs ? yesterday : today);
}

/** RFC 3339 in this machine's zone. A rounded time would lead to an earlier revision, so it has milliseconds. */
export function timeText(atMs: number): string {
  return wallText(atMs) + offsetText(localOffset(atMs));
}

/** What a clock shows that is `offset` minutes ahead of UTC. */
function wallText(atMs: number, offset: number = localOffset(atMs)): string {
  return new Date(atMs + offset * 60_000).toISOString().slice(0, -1);
}

function localOffset(atMs: number): number {
  return -new Date(atMs).getTimezoneOffset();
}

function offsetText(offset: number): string {
  const minutes = Math.abs(offset);
  return `${offset < 0 ? "-" : "+"}${twoDigits(Math.floor(minutes / 60))}:${twoDigits(minutes % 60)}`;
}

function twoDigits(number: number | string): string {
  return String(number).padStart(2, "0");
}
