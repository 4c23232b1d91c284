/** The messages of a relay (docs/wire/relay.md). The first of each side is a line of JSON and a body. */

/** An agent opens its relay with an HTTP upgrade at this path. */
export const RELAY_PATH = "/api/relay";
export const RELAY_PROTOCOL = "caucus-relay/1";
export const RELAY_METHOD = "/caucus.Relay/Serve";
/** Of any message. A longer answer has several. */
export const RELAY_MESSAGE_BYTES_MAX: number = 128 * 1_024;

/** The feed of an agent that doesn't gossip. Only a relay has this route. */
export const FLEET_FEED = {
  path: "/api/registry/shared-feed",
  waitMsMax: 60_000,
  membersHeader: "caucus-members",
  rightsHeader: "caucus-rights-version",
} as const;

export type RelayedHeaders = Readonly<Record<string, string>>;
export type RelayedQuery = Readonly<Record<string, string | readonly string[]>>;

/** A client's request as the agent has read it. */
export interface RelayedRequest {
  /** The method and the pattern of the path, such as `GET /v1/kv/*`. */
  readonly route: string;
  readonly url: string;
  readonly params: Readonly<Record<string, string>>;
  readonly query: RelayedQuery;
  readonly headers: RelayedHeaders;
}

export interface RelayedAnswer {
  readonly status: number;
  readonly headers: RelayedHeaders;
  /** If false, the body goes on in further messages. */
  readonly isWhole: boolean;
}

interface Opened<Head> {
  readonly head: Head;
  readonly body: Buffer;
}

const HEADER_NAME = /^[a-z\d-]+$/;
const HEADER_VALUE = /^[\t -~\x80-\xff]*$/;
const NO_BODY: Buffer = Buffer.alloc(0);

export function encodeRelayed(
  head: RelayedRequest | RelayedAnswer,
  body: string | Buffer = "",
): Buffer {
  const line = `${JSON.stringify(head)}\n`;
  return typeof body === "string"
    ? Buffer.from(line + body)
    : Buffer.concat([Buffer.from(line), body]);
}

/** Undefined for a malformed message. */
export function decodeRelayedRequest(message: Uint8Array): Opened<RelayedRequest> | undefined {
  const opened = open<RelayedRequest>(message);
  if (opened === undefined) return undefined;
  const { params, query, route, url } = opened.head;
  const isValid =
    isText(route) && isText(url) && hasOnly(params, isText) && hasOnly(query, isTexts);
  return isValid ? opened : undefined;
}

/** Undefined for a malformed message. */
export function decodeRelayedAnswer(message: Uint8Array): Opened<RelayedAnswer> | undefined {
  const opened = open<RelayedAnswer>(message);
  const status = opened?.head.status ?? 0;
  return Number.isInteger(status) && status >= 200 && status < 600 ? opened : undefined;
}

/** Checks only the headers. */
function open<Head>({ buffer, byteOffset, length }: Uint8Array): Opened<Head> | undefined {
  const bytes = Buffer.from(buffer, byteOffset, length);
  const end = bytes.indexOf(0x0a);
  try {
    const head = JSON.parse(bytes.toString("utf8", 0, end));
    // A copy, because a view would keep all that the socket has read with it.
    const body = end + 1 === length ? NO_BODY : Buffer.from(bytes.subarray(end + 1));
    return hasOnly(head.headers, isHeader) ? { head, body } : undefined;
  } catch {
    return undefined;
  }
}

function hasOnly(fields: unknown, isValid: (value: unknown, name: string) => boolean): boolean {
  if (typeof fields !== "object" || fields === null) return false;
  for (const name in fields) if (!isValid(fields[name as keyof object], name)) return false;
  return true;
}

function isText(value: unknown): value is string {
  return typeof value === "string";
}

function isTexts(value: unknown): boolean {
  return isText(value) || (Array.isArray(value) && value.every(isText));
}

function isHeader(value: unknown, name: string): boolean {
  return isText(value) && HEADER_NAME.test(name) && HEADER_VALUE.test(value);
}
