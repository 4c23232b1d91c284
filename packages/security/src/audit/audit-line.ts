/** One line of the audit log: JSON that begins with its number and the hash of the line before it. */

import { hash } from "node:crypto";
import { terminalText, withoutSecrets } from "@caucus/base";

/** A line's number and hash. It vouches for that line and for all before it. */
export interface AuditHead {
  readonly seq: number;
  /** SHA-256 of the line without its line break, in hex. */
  readonly hash: string;
}

/** What the cluster keeps of a log. A line that tells of pruning could be forged, so that is here too. */
export interface KeptHead extends AuditHead {
  readonly prunedThrough: number;
}

/** What the first line follows. */
export const NO_LINES: AuditHead = { seq: 0, hash: "0".repeat(64) };

/** What the log says about itself. */
export type AuditNote =
  | { readonly action: "audit.start" | "audit.stop" }
  /** The head that an earlier process left in the cluster, before this one replaces it. */
  | { readonly action: "audit.anchor"; readonly head: AuditHead }
  /** The node has deleted the lines up to this one, as too old. */
  | { readonly action: "audit.prune"; readonly through: number }
  /** So many events have no line: too many refusals, or a full queue. */
  | { readonly action: "audit.collapsed" | "audit.lost"; readonly count: number };

/** The fields that matter to the chain. */
export interface ParsedLine extends AuditHead {
  readonly prev: string;
  readonly anchor: AuditHead | undefined;
  readonly prunedThrough: number;
  readonly lost: number;
  /** The key of the member that wrote it. */
  readonly member: string | undefined;
}

export function lineAfter(head: AuditHead, fields: object): AuditHead & { readonly text: string } {
  const text = `${openingAfter(head)}${terminalText(withoutSecrets(JSON.stringify(fields))).slice(1)}`;
  return { seq: head.seq + 1, hash: hash("sha256", text), text };
}

/** Whether this is the beginning of the next line, as a kill or a power failure leaves it. */
export function isTornAfter(head: AuditHead, text: string): boolean {
  const opening = openingAfter(head);
  return opening.startsWith(text.slice(0, opening.length).replace(/\0+$/, ""));
}

function openingAfter(head: AuditHead): string {
  return `{"seq":${head.seq + 1},"prev":"${head.hash}",`;
}

/** Undefined for anything but a whole line. */
export function parseLine(text: string): ParsedLine | undefined {
  try {
    const { action, count, head, member, prev, seq, through } = JSON.parse(text);
    if (!Number.isSafeInteger(seq) || seq < 1 || typeof prev !== "string") return undefined;
    return {
      seq,
      prev,
      hash: hash("sha256", text),
      anchor:
        action === "audit.anchor" ? { seq: Number(head.seq), hash: String(head.hash) } : undefined,
      prunedThrough: (action === "audit.prune" && Number(through)) || 0,
      lost: (action === "audit.lost" && Number(count)) || 0,
      member: typeof member === "string" ? member : undefined,
    };
  } catch {
    return undefined;
  }
}
