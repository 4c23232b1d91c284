/**
 * N371: a crowd costs the node and its clients far less if each message has several revisions. So it is told in
 * rounds, which are the longer the larger it is. A watch that has had no event in its current round does not wait.
 */
import { THRESHOLDS } from "@caucus/kv";
import type { Feed } from "./feed.ts";
import type { OpenWatch } from "./open-watch.ts";

/** The longest that a watch waits for further events, however large its crowd is. */
const ROUND_MS_MAX = 100;

/** Connections whose rounds begin together share their batches, so there are few different beginnings. */
const OFFSET_MS = 8;

/** 0 if these are too few to wait. */
export function roundMsOf(feeds: ReadonlySet<Feed>): number {
  let crowd = 0;
  for (const { stalled, watches } of feeds) crowd += watches - stalled;
  return Math.min(Math.floor(crowd * THRESHOLDS.watch.paceMsPerWatch), ROUND_MS_MAX);
}

/** Each connection has its own beginnings. A crowd that was told in one burst would hold up other clients. */
export function nextRoundMs({ connection, eventsMs }: OpenWatch, roundMs: number): number {
  const offsetMs = (connection * OFFSET_MS) % roundMs;
  return Math.max(0, Math.floor((eventsMs - offsetMs) / roundMs + 1) * roundMs + offsetMs);
}

/** Each connection gets all its messages of a round together. */
export function isToldEarlier(one: OpenWatch, other: OpenWatch): boolean {
  return (one.dueMs - other.dueMs || one.connection - other.connection) < 0;
}
