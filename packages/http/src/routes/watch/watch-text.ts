/** Encodes what a watch is told, for Server-Sent Events and for WebSockets. */
import type { WatchEventBody, WatchMessageBody } from "@caucus/api";
import type { KeyRecord, RevisionMessage, WatchEnd, WatchEvent, WatchMessage } from "@caucus/node";
import { problemOfThrown } from "@caucus/server/http";
import { metadataOf, textOrBase64 } from "../keys/record-json.ts";
import { COMPACTED_ID } from "./watch-input.ts";

/** A message in both forms, which share their memory. */
export interface WatchText {
  /** As a Server-Sent Event. */
  readonly event: Buffer;
  /** Its data: a JSON object with at least one field. */
  readonly data: Buffer;
}

const encoded = new WeakMap<RevisionMessage, WatchText>();

/** Many watches are told the same message, which is then encoded only once. */
export function textOfMessage(message: WatchMessage): WatchText {
  if (message.kind === "mark") {
    const { revision } = message;
    return watchText({ name: "mark", id: revision, data: { revision } });
  }
  if (message.kind === "waiting") {
    return watchText({ name: "waiting", data: { reason: message.reason } });
  }
  const known = encoded.get(message);
  if (known !== undefined) return known;
  const { events, isLast, revision } = message;
  const data: WatchMessageBody = { revision, events: events.map(eventBody), more: !isLast };
  const text = watchText({ id: isLast ? revision : undefined, data });
  encoded.set(message, text);
  return text;
}

/** After `error`, which tells of a right that has ended, no other node would serve the watch either. */
export function nameOfEnd(end: WatchEnd): "compacted" | "error" | "unavailable" {
  if (end.kind === "compacted") return "compacted";
  const { code } = end.error;
  return code === "unauthenticated" || code === "permission_denied" ? "error" : "unavailable";
}

export function textOfEnd(end: WatchEnd): WatchText {
  if (end.kind === "failed") {
    if (nameOfEnd(end) === "unavailable") return unavailableText(end.error.message);
    return watchText({ name: "error", data: problemOfThrown(end.error, 0) });
  }
  const data = { oldest_revision: end.oldest, reason: end.reason };
  return watchText({ name: "compacted", id: COMPACTED_ID, data });
}

/** `reason`: why this node can't serve a watch now. */
export function unavailableText(reason: string): WatchText {
  return watchText({ name: "unavailable", data: { reason } });
}

interface EventText {
  /** Browsers call `onmessage` only for events without a name. */
  readonly name?: string;
  readonly id?: number | string | undefined;
  readonly data: object;
}

/** JSON has no line breaks, so the data is always one line. */
export function watchText({ data, id, name }: EventText): WatchText {
  const head = `${name === undefined ? "" : `event: ${name}\n`}${idText(id)}data: `;
  const text = `${head}${JSON.stringify(data)}\n\n`;
  // Its message may be cached, and a slice of Node's pool would keep all of that alive.
  const event = Buffer.allocUnsafeSlow(Buffer.byteLength(text));
  event.write(text);
  return { event, data: event.subarray(head.length, -2) };
}

/**
 * How a stream begins: after how long, in ms, a browser comes back if the connection breaks, and
 * from where on.
 */
export function openingText(retryMs: number, position: number | undefined): string {
  return `retry: ${retryMs}\n${idText(position)}\n`;
}

function idText(id: number | string | undefined): string {
  return id === undefined ? "" : `id: ${id}\n`;
}

function eventBody({
  isPreviousCompacted,
  isPreviousWithheld,
  key,
  kind,
  previous,
  record,
}: WatchEvent): WatchEventBody {
  const { encoding, value } = textOrBase64(key);
  const body = {
    type: kind,
    key: value,
    key_encoding: encoding,
    record: recordBody(record),
    previous: recordBody(previous),
  };
  if (isPreviousWithheld === true)
    return { ...body, previous_compacted: true, previous_withheld: true };
  return isPreviousCompacted === true ? { ...body, previous_compacted: true } : body;
}

function recordBody(record: KeyRecord | undefined): WatchEventBody["record"] {
  if (record === undefined) return null;
  return {
    ...textOrBase64(record.value),
    ...metadataOf(record),
    lease: String(record.lease),
  };
}
