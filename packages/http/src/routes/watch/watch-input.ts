import type { SocketWatchBody, WatchQuery } from "@caucus/api";
import { type KeyRange, keyAfter, type WatchRequest } from "@caucus/node";
import { integerOf, invalid, oldKeyBytes, rangeOf } from "@caucus/server/http";

/** The id of the message that tells a browser that its position is compacted. */
export const COMPACTED_ID = "compacted";

/** The fields of a watch, wherever they come from. */
export type WatchFields = Omit<SocketWatchBody, "kind" | "id" | "cluster">;

/**
 * The watch that a client asks for in a query. `lastEventId`: the id of the last message that it
 * got; it counts more than `?revision=`.
 * @throws CaucusError `invalid_argument`
 */
export function watchOfQuery(query: WatchQuery, lastEventId: string | undefined): WatchRequest {
  const after = lastEventId === undefined || lastEventId === "" ? undefined : lastEventId;
  const revision =
    after === undefined
      ? revisionOf(query.revision, "revision", 1)
      : (revisionOf(after, "Last-Event-ID", 0) ?? 0) + 1;
  return watchOf({ ...query, revision, prev_kv: query.prev_kv === "true" });
}

/** @throws CaucusError `invalid_argument` */
export function watchOf(fields: WatchFields): WatchRequest {
  const { only, prev_kv: previous = false, revision } = fields;
  return {
    range: selectedRange(fields),
    revision,
    puts: only !== "deletes",
    deletes: only !== "puts",
    previous,
  };
}

/** All keys if none are named. */
export function selectedRange({
  from,
  key,
  prefix,
  to,
}: Pick<WatchFields, "from" | "key" | "prefix" | "to">): KeyRange {
  const ways = [key, prefix, from ?? to].filter((way) => way !== undefined);
  if (ways.length > 1) throw invalid("give only one of key, prefix, and from with to");
  if (key !== undefined) {
    const only = oldKeyBytes(key);
    return { from: only, to: keyAfter(only) };
  }
  if (from === undefined && to === undefined) return rangeOf(prefix ?? "", undefined);
  return {
    from: from === undefined ? new Uint8Array(0) : oldKeyBytes(from, "from"),
    to: to === undefined ? undefined : oldKeyBytes(to, "to"),
  };
}

function revisionOf(text: string | undefined, field: string, min: number): number | undefined {
  return text === undefined
    ? undefined
    : integerOf(field, text, [min, Number.MAX_SAFE_INTEGER - 1]);
}
