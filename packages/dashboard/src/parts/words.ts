/** Numbers and times as people read them. */

const NUMBER = new Intl.NumberFormat("en");
const CLOCK = new Intl.DateTimeFormat("en-GB", { timeStyle: "medium" });
const DAY = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeStyle: "medium" });

export function number(value: number): string {
  return NUMBER.format(value);
}

export function counted(count: number, one: string, many = `${one}s`): string {
  return `${number(count)} ${count === 1 ? one : many}`;
}

export function size(bytes: number): string {
  const units = ["B", "kB", "MB", "GB", "TB"];
  const step = Math.min(units.length - 1, Math.floor(Math.log10(Math.max(1, bytes)) / 3));
  const scaled = bytes / 1_000 ** step;
  return `${scaled.toFixed(step > 0 && scaled < 10 ? 1 : 0)} ${units[step]}`;
}

export function duration(ms: number): string {
  if (ms > 0 && ms < 1_000) return `${Math.round(ms)} ms`;
  const seconds = Math.round(ms / 1_000);
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7_200) return `${Math.floor(seconds / 60)} min`;
  return seconds < 172_800
    ? `${Math.floor(seconds / 3_600)} h`
    : `${number(Math.floor(seconds / 86_400))} d`;
}

export function moment(atMs: number): string {
  const isToday = new Date(atMs).toDateString() === new Date().toDateString();
  return (isToday ? CLOCK : DAY).format(atMs);
}

/** With milliseconds and the zone, so that `caucus kv revert --to` finds the revision of that moment. */
export function exactMoment(atMs: number): string {
  const offsetMinutes = -new Date(atMs).getTimezoneOffset();
  const wall = new Date(atMs + offsetMinutes * 60_000).toISOString().slice(0, -1);
  const zone = new Date(Math.abs(offsetMinutes) * 60_000).toISOString().slice(11, 16);
  return `${wall.replace("T", " ")} ${offsetMinutes < 0 ? "-" : "+"}${zone}`;
}

/** The API's sentences begin in lower case, and have no full stop. A name such as `user:ann` keeps its case. */
export function sentence(text: string): string {
  return `${text.replace(/^[a-z](?!\S*[:./_]\S)/, (first) => first.toUpperCase())}${/[.?]$/.test(text) ? "" : "."}`;
}
