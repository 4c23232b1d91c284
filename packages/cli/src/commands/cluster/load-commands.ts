/** `caucus top` and `caucus kv usage`. */

import { printable } from "@caucus/base";
import { type CliCommand, defineCommand, print, tableText } from "@caucus/cli-base";
import { CLIENT_SCHEMA, clientOf } from "@caucus/cli-base/client";
import type { ThrottleView, TopView, TrafficView, UsageView } from "@caucus/client";
import { LITERAL_PREFIX, refuseWildcard } from "../client/literal.ts";

const SORTS = ["calls", "received", "sent", "time", "errors", "watches"] as const;
const LIMIT = { type: "integer", max: 100, doc: "The most rows in a table." } as const;

/** The list of throttles needs a leader, and `top` must not wait long for one. */
const THROTTLES_TIMEOUT_MS = 2_000;
const NAMED_THROTTLES_MAX = 10;

export const TOP_COMMAND: CliCommand = defineCommand({
  name: "top",
  summary: "shows the callers and prefixes with the most traffic",
  about: [
    "Sums the calls of the last 10 to 20 seconds, over all members and APIs. Each counts towards its first key, and TIME adds up their durations.",
    "A caller is a user, or the IP address of a client without one. To slow it down, use caucus throttle.",
  ],
  schema: {
    sort: { type: "choice", choices: SORTS, default: "calls", doc: "The column to sort by." },
    depth: {
      type: "integer",
      max: 3,
      default: 2,
      doc: "How many levels of a key, separated by /, count as its prefix.",
    },
    limit: { ...LIMIT, default: 10 },
    ...CLIENT_SCHEMA,
  },
  async run(flags, context) {
    const { depth, limit, sort } = flags;
    const client = clientOf(flags);
    const [top, throttles] = await Promise.all([
      client.top({ depth, limit, sort }),
      flags.json ? [] : client.listThrottles({ timeoutMs: THROTTLES_TIMEOUT_MS }).catch(() => []),
    ]);
    print(context, flags, top, topText(top, throttles));
    return "ok";
  },
});

function topText(
  { callers, isFiltered, missing, prefixes, total }: TopView,
  throttles: readonly ThrottleView[],
): string {
  const columns = ["CALLS/S", "RECEIVED/S", "SENT/S", "TIME/S", "ERRORS/S", "WATCHES"];
  const cells = (name: string, row: TrafficView): string[] => [
    name,
    row.calls.toFixed(1),
    sizeText(row.received),
    sizeText(row.sent),
    `${row.time.toFixed(0)} ms`,
    row.errors.toFixed(1),
    String(row.watches),
  ];
  const table = tableText([
    ["CALLER", ...columns],
    ...callers.map((row) => cells(row.name, row)),
    cells("total", total),
    [],
    ["PREFIX", ...columns],
    ...prefixes.map((row) => cells(JSON.stringify(row.name), row)),
  ]);
  const notes = missing.map(({ id, reason }) => `Node ${id} is not included: ${reason}.`);
  if (isFiltered) notes.push("Prefixes that you may not read are hidden.");
  for (const { caller, callsPerSecond } of throttles.slice(0, NAMED_THROTTLES_MAX))
    notes.push(`${printable(caller)} is throttled to ${callsPerSecond} calls/s at each member.`);
  if (throttles.length > NAMED_THROTTLES_MAX)
    notes.push(`caucus throttle list shows all ${throttles.length} throttles.`);
  return [table, "", "Rates are averages of the last 10 to 20 seconds.", ...notes].join("\n");
}

export const USAGE: CliCommand = defineCommand({
  name: "kv usage",
  summary: "sums keys, bytes and history by prefix",
  about: [
    "Shows the largest folders, like du. Sizes are those of keys and values, before compression.",
  ],
  positionals: [{ name: "PREFIX", doc: "Default: all keys.", optional: true }],
  schema: {
    depth: {
      type: "integer",
      max: 3,
      default: 1,
      doc: "How many levels below the prefix to show, separated by /.",
    },
    limit: { ...LIMIT, default: 20 },
    literal: LITERAL_PREFIX,
    ...CLIENT_SCHEMA,
    timeoutMs: { ...CLIENT_SCHEMA.timeoutMs, default: 60_000 },
  },
  async run(flags, context, [prefix = ""]) {
    const usage = await clientOf(flags).usage(prefix, { depth: flags.depth, limit: flags.limit });
    if (usage.total.keys + usage.total.versions === 0) refuseWildcard(prefix, flags);
    const cells = (name: string, row: UsageView["total"]): string[] => [
      name,
      String(row.keys),
      sizeText(row.bytes),
      String(row.versions),
      sizeText(row.historyBytes),
    ];
    const table = tableText([
      ["PREFIX", "KEYS", "SIZE", "OLD VERSIONS", "HISTORY"],
      ...usage.prefixes.map((row) => cells(JSON.stringify(row.prefix), row)),
      cells("total", usage.total),
    ]);
    print(context, flags, usage, table);
    return "ok";
  },
});

function sizeText(bytes: number): string {
  const step = Math.min(3, Math.floor(Math.log10(Math.max(1, bytes)) / 3));
  return `${(bytes / 1_000 ** step).toFixed(step === 0 ? 0 : 1)} ${["B", "kB", "MB", "GB"][step]}`;
}
