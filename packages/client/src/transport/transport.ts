/** The port through which a client reaches nodes. It neither retries nor measures time. */
import type { SocketAcquireBody, SocketWatchBody } from "@caucus/api";
import { CaucusError } from "@caucus/base";

/** In a response: the cluster of the node. In a request: the cluster it is meant for. */
export const CLUSTER_HEADER = "caucus-cluster";

export interface TransportRequest {
  readonly method: string;
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | undefined;
  readonly signal: AbortSignal;
  /** Whether a response with status 200 comes as `bytes`, as soon as its head is there. */
  readonly isDownload?: boolean | undefined;
  /** @internal Restarts the timeout of this attempt. Only the dashboard's transport calls it. */
  readonly onProgress?: (() => void) | undefined;
}

export interface TransportResponse {
  readonly status: number;
  /** `name` is in lower case. */
  header(name: string): string | undefined;
  readonly text: string;
  readonly bytes?: AsyncIterable<Uint8Array> | undefined;
}

/** A watch, or the wait for a lock, as `/api/socket` takes it. */
export type Subscription = Omit<SocketWatchBody, "id"> | Omit<SocketAcquireBody, "id">;

export interface Transport {
  /**
   * Resolves with any complete response. Rejects with {@link NotConnectedError} where it can, and
   * with a CaucusError if it refuses to send the request.
   */
  send(request: TransportRequest): Promise<TransportResponse>;
  /**
   * Yields the messages of one node as `/api/socket` sends them, parsed. Those that nobody has asked
   * for yet take bounded memory. It may end at any time, and throws if the connection fails. The
   * caller aborts `signal` when it is done, which frees everything.
   */
  subscribe(
    endpoint: string,
    subscription: Subscription,
    signal: AbortSignal,
    token?: string,
  ): AsyncIterable<unknown>;
}

/** No byte of the request was sent, so even a write can be sent elsewhere. */
export class NotConnectedError extends Error {
  override readonly name = "NotConnectedError";
}

export function bearerHeader(token: string | undefined): Readonly<Record<string, string>> {
  return token === undefined ? {} : { authorization: `Bearer ${token}` };
}

/** Parameters that are undefined are left out, and a list repeats its parameter. */
export type Query = Readonly<
  Record<string, string | number | boolean | readonly string[] | undefined>
>;

/** `path` starts with a slash. */
export function apiUrl(endpoint: string, path: string, query: Query = {}): string {
  const parameters = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) {
    for (const each of value === undefined ? [] : [value].flat())
      parameters.append(name, String(each));
  }
  const text = parameters.toString();
  return text === "" ? `${endpoint}${path}` : `${endpoint}${path}?${text}`;
}

export function lockPath(name: string, kind: "locks" | "elections" = "locks"): string {
  return `/api/${kind}/${pathSegment("name", name)}`;
}

/** @throws CaucusError `invalid_argument` for what would lead to another path, or is no Unicode */
export function pathSegment(field: string, text: string): string {
  if (typeof text === "string" && !/^\.{0,2}$|\p{Surrogate}/u.test(text))
    return encodeURIComponent(text);
  const message = `${field} must be text other than "", "." and "..", not ${JSON.stringify(text)}`;
  throw new CaucusError("invalid_argument", message);
}
