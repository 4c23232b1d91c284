import {
  folderEnd,
  keyText,
  TRAFFIC_DEPTH_MAX,
  TRAFFIC_ROWS_MAX,
  type TrafficQuery,
  type TrafficReport,
  type TrafficRow,
} from "@caucus/node";
import type { RequestContext } from "../context/request-context.ts";
import type { WatchMeter } from "../streams/watch-stream.ts";
import { emptyRow, HeavyHitters, mergeRows, sumOfRows } from "./heavy-hitters.ts";

/** A report covers the current period and the one before it. */
const PERIOD_MS = 10_000;
/** So many bytes, or so much time, weigh as much as a call when a table decides which names to keep. */
const BYTES_PER_CALL = 4_096;
const MS_PER_CALL = 100;
/** A longer key is invalid, and not worth decoding. */
const KEY_LENGTH_MAX = 4_096;

/** The caller, and then the prefix of the key at each depth. Each position has a table of its own. */
type Names = readonly string[];

const eachTable = <Table>(create: () => Table): Table[] =>
  Array.from({ length: 1 + TRAFFIC_DEPTH_MAX }, create);

class Period {
  readonly total = emptyRow("");
  readonly tables = eachTable(() => new HeavyHitters());
}

/** The recent calls and the open watches of one node, by caller and by prefix. Times are of `performance.now`. */
export class Traffic {
  /** Exact counts. The limits on open watches bound these. */
  readonly #watches = eachTable(() => new Map<string, number>());
  readonly #startedMs: number;
  #current = new Period();
  #previous = new Period();
  #currentSinceMs: number;

  constructor(nowMs: number = performance.now()) {
    this.#startedMs = this.#currentSinceMs = nowMs;
  }

  /** Counts a call, or one message of a stream, with the bytes that it has gathered since the last one. */
  count(
    context: RequestContext,
    timeMs: number,
    isError: boolean,
    nowMs: number = performance.now(),
  ): void {
    const { callerName: caller, key, receivedBytes: received, sentBytes: sent } = context;
    context.receivedBytes = context.sentBytes = 0;
    this.#add(
      namesOf(caller, key),
      { calls: 1, received, sent, time: timeMs, errors: Number(isError) },
      nowMs,
    );
  }

  /** Counts a watch or a blocking query as open. Call `close` exactly once. */
  openWatch(caller: string, key: unknown): WatchMeter {
    const names = namesOf(caller, key);
    this.#countWatch(names, 1);
    return {
      sent: (sent) =>
        this.#add(names, { calls: 0, received: 0, sent, time: 0, errors: 0 }, performance.now()),
      close: () => this.#countWatch(names, -1),
    };
  }

  report({ depth, sort }: TrafficQuery, nowMs: number = performance.now()): TrafficReport {
    this.#advance(nowMs);
    const periods = [this.#previous, this.#current];
    const sinceMs = Math.max(this.#startedMs, this.#currentSinceMs - PERIOD_MS);
    const perSecond = 1_000 / Math.max(1, nowMs - sinceMs);
    const heaviest = (table: number): TrafficRow[] => {
      const rows = periods
        .flatMap(({ tables }) => tables[table]?.rows() ?? [])
        .map((row) => sumOfRows(row.name, [row], perSecond));
      for (const [name, watches] of this.#watches[table] ?? [])
        rows.push(Object.assign(emptyRow(name), { watches }));
      return mergeRows(rows, sort).slice(0, TRAFFIC_ROWS_MAX);
    };
    const total = sumOfRows(
      "",
      periods.map((period) => period.total),
      perSecond,
    );
    for (const watches of this.#watches[0]?.values() ?? []) total.watches += watches;
    return { total, callers: heaviest(0), prefixes: heaviest(depth) };
  }

  #add(names: Names, use: Use, nowMs: number): void {
    this.#advance(nowMs);
    const { tables, total } = this.#current;
    const weight = 1 + (use.received + use.sent) / BYTES_PER_CALL + use.time / MS_PER_CALL;
    addUse(total, use);
    for (let at = 0; at < names.length; at++)
      addUse((tables[at] as HeavyHitters).weigh(names[at] as string, weight), use);
  }

  #advance(nowMs: number): void {
    const periods = Math.floor((nowMs - this.#currentSinceMs) / PERIOD_MS);
    if (periods < 1) return;
    this.#previous = periods === 1 ? this.#current : new Period();
    this.#current = new Period();
    this.#currentSinceMs += periods * PERIOD_MS;
  }

  #countWatch(names: Names, by: number): void {
    names.forEach((name, at) => {
      const counts = this.#watches[at] as Map<string, number>;
      const open = (counts.get(name) ?? 0) + by;
      if (open === 0) counts.delete(name);
      else counts.set(name, open);
    });
  }
}

type Use = Omit<TrafficRow, "name" | "watches">;

function addUse(row: TrafficRow, use: Use): void {
  row.calls += use.calls;
  row.received += use.received;
  row.sent += use.sent;
  row.time += use.time;
  row.errors += use.errors;
}

function namesOf(caller: string, key: unknown): Names {
  const names = [caller];
  if (!(typeof key === "string" || key instanceof Uint8Array) || key.length > KEY_LENGTH_MAX)
    return names;
  const text = keyText(key);
  for (let prefix = "", isLast = false; names.length <= TRAFFIC_DEPTH_MAX; names.push(prefix)) {
    const end: number = isLast ? prefix.length : folderEnd(text, prefix.length);
    isLast = end === prefix.length;
    if (!isLast) prefix = text.slice(0, end);
  }
  return names;
}
