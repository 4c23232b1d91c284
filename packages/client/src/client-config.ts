/** The options of a client and of its calls. */
import {
  isInRange,
  type NumberOptions,
  type NumberRange,
  numberOption,
  OptionProblems,
  rangeText,
} from "@caucus/base";
import { nodeProcess } from "./platform.ts";
import { nodeTransport } from "./transport/node-transport.ts";
import type { Transport } from "./transport/transport.ts";
import { webTransport } from "./transport/web-transport.ts";
import { type TokenSource, withToken } from "./transport/with-token.ts";

export interface ClientOptions {
  /**
   * `http://host:port` of one or more nodes. Tried in turn, starting with the last one that worked.
   */
  readonly endpoints: readonly string[];
  /**
   * Id of the cluster that the endpoints belong to; nodes of any other cluster are not used.
   * Default: the cluster of the first node that answers.
   */
  readonly cluster?: string;
  /**
   * A token or JWT. A function is called before the first request, and whenever a node refuses what
   * it gave. Tokens are sent only over https, or to this machine.
   */
  readonly token?: TokenSource | undefined;
  /**
   * Timeout of a whole call, including all its attempts, in ms. Default 5,000; 1 to 60,000. Time in
   * the queue counts apart: a call waits there until no other has been answered for this long.
   */
  readonly timeoutMs?: number;
  /**
   * So many calls are under way at once, and further ones queue. Renewals, watches and locks don't
   * count. Default 64, and 6 in a browser, which opens no more connections to one node.
   */
  readonly callsMax?: number;
  /**
   * The first pause once every endpoint has failed, in ms. The pause doubles each time, up to ten
   * times this value. Default 50.
   */
  readonly retryPauseMs?: number;
  /**
   * A watch leaves a node that has sent nothing for this long, in ms. Default 22,000: the time of two
   * of the marks that a node sends when nothing changes.
   */
  readonly silenceMs?: number;
  /** Default: `nodeTransport()` in Node.js, and `webTransport()` elsewhere. */
  readonly transport?: Transport;
}

export interface CallOptions {
  /** Timeout of the whole call once it has left the queue, 1 to 60,000 ms. Default: the client's. */
  readonly timeoutMs?: number | undefined;
  /** Ends the call with the code `aborted`, or with its reason if that is a CaucusError. */
  readonly signal?: AbortSignal | undefined;
}

export type ClientConfig = Required<Omit<ClientOptions, "cluster" | "token">> &
  Pick<ClientOptions, "cluster">;

/** Default and range of each number. */
export const CLIENT_OPTIONS: NumberOptions<
  Pick<ClientConfig, "timeoutMs" | "callsMax" | "retryPauseMs" | "silenceMs">
> = {
  timeoutMs: { default: 5_000, max: 60_000, unit: "ms" },
  callsMax: 64,
  retryPauseMs: { default: 50, max: 60_000, unit: "ms" },
  silenceMs: { default: 22_000, unit: "ms" },
};

/** Further requests would wait inside the browser, where renewals can't pass them. */
const BROWSER_CALLS_MAX = 6;

/** Throws CaucusError `invalid_argument`, which lists each problem and what is allowed. */
export function resolveClientConfig(options: ClientOptions): ClientConfig {
  const problems = new OptionProblems();
  const isNode = nodeProcess !== undefined;
  const {
    endpoints = [],
    cluster,
    token,
    transport = isNode ? nodeTransport() : webTransport(),
    callsMax = isNode ? undefined : BROWSER_CALLS_MAX,
    ...timeouts
  } = options;
  const config = problems.numbers(CLIENT_OPTIONS, { ...timeouts, callsMax });
  const isList = Array.isArray(endpoints);
  if (!isList) problems.add("endpoints", endpoints, 'a list such as ["http://host:port"]');
  else if (endpoints.length === 0)
    problems.add("endpoints", endpoints, "a list of at least one address");
  for (const endpoint of isList ? endpoints : []) {
    if (/^https?:\/\//.test(endpoint) && URL.canParse(endpoint)) continue;
    problems.add("endpoint", endpoint, "http://host:port");
  }
  problems.refuse();
  return {
    ...config,
    transport: token === undefined ? transport : withToken(transport, token),
    endpoints: endpoints.map((endpoint) => endpoint.replace(/\/+$/, "")),
    ...(cluster === undefined ? {} : { cluster }),
  };
}

/** Throws CaucusError `invalid_argument` unless the timeout is between 1 and 60,000. */
export function timeoutOf(
  config: ClientConfig,
  { timeoutMs = config.timeoutMs }: CallOptions,
): number {
  return checkNumber("timeoutMs", timeoutMs, numberOption(CLIENT_OPTIONS.timeoutMs));
}

/** Throws CaucusError `invalid_argument` unless the option is in its range. */
export function checkNumber(name: string, value: number, range: NumberRange): number {
  const problems = new OptionProblems();
  if (!isInRange(range, value)) problems.add(name, value, rangeText(range));
  problems.refuse();
  return value;
}
