/**
 * The conditions that a request for a key may have in its headers (RFC 9110, section 13). The ETag of
 * a key is the revision of its last write.
 *
 * H41: a condition that is not understood never leads to a write.
 */
import type { IncomingHttpHeaders } from "node:http";
import type { KeyCondition } from "@caucus/node";
import { invalid, quote } from "@caucus/server/http";

const ETAG = /(W\/)?"([\x21\x23-\x7e\x80-\xff]*)"/g;

export function etagOf(modRevision: number): string {
  return `"${modRevision}"`;
}

/** Returns whether `If-None-Match` of a read names this ETag, so that the client has the value. */
export function isKnown(header: string | undefined, etag: string): boolean {
  const tags = (header ?? "").split(",").map((tag) => tag.trim().replace(/^W\//, ""));
  return tags.includes(etag) || tags.includes("*");
}

/** The revisions that `If-Match` allows, which may be none; `any` for `*`; undefined without it. */
export type Match = readonly number[] | "any" | undefined;

/** @throws CaucusError `invalid_argument` */
export function matchOf({ "if-match": header }: IncomingHttpHeaders): Match {
  if (header === undefined) return undefined;
  if (header.trim() === "*") return "any";
  const shape = header.replace(ETAG, "\0").replace(/[ \t]/g, "");
  if (!shape.includes("\0") || shape.split(",").some((part) => part !== "" && part !== "\0")) {
    throw invalid(`If-Match must be ETags in quotes, such as "7", or *, not ${quote(header)}`);
  }
  // A weak ETag never matches here (RFC 9110, section 13.1.1).
  const revisions = [...header.matchAll(ETAG)].flatMap(([, weak, text = ""]) =>
    weak === undefined && /^[1-9]\d{0,15}$/.test(text) ? [Number(text)] : [],
  );
  return [...new Set(revisions.filter((revision) => Number.isSafeInteger(revision)))];
}

/**
 * Returns the conditions for the state to check. `match` is one of those that `If-Match` allows.
 * @throws CaucusError `invalid_argument`
 */
export function writeConditions(
  key: Uint8Array,
  { "if-none-match": noneMatch }: IncomingHttpHeaders,
  match: number | "any" | undefined,
): readonly KeyCondition[] {
  const conditions: KeyCondition[] = [];
  const version = { keys: { key }, field: "version", operand: 0 } as const;
  if (noneMatch !== undefined) {
    if (noneMatch.trim() !== "*") {
      throw invalid(`If-None-Match must be * in a write, not ${quote(noneMatch)}`);
    }
    conditions.push({ ...version, comparison: "equal" });
  }
  if (match === undefined) return conditions;
  if (match === "any") return [...conditions, { ...version, comparison: "greater" }];
  const modRevision = { keys: { key }, field: "modRevision", operand: match } as const;
  return [...conditions, { ...modRevision, comparison: "equal" }];
}
