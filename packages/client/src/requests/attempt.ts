/** One HTTP request to one node, and what a failure proves about it. */
import { CaucusError } from "@caucus/base";
import { fieldOf, parseJson } from "../answers/json.ts";
import { errorOfProblem } from "../answers/problem.ts";
import { StrangerError } from "../answers/stranger.ts";
import {
  apiUrl,
  CLUSTER_HEADER,
  NotConnectedError,
  type Query,
  type Transport,
} from "../transport/transport.ts";
import { clock } from "./clock.ts";
import { abortError, Scope } from "./scope.ts";

export interface ApiRequest {
  readonly method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
  /** Starts with a slash; excludes the query. */
  readonly path: string;
  readonly query?: Query;
  /**
   * Sends the node a shorter timeout than the client's, so that the node gives up first and can
   * report the outcome.
   */
  readonly tellTimeout?: boolean;
  /** Sent as JSON. */
  readonly body?: unknown;
  /** Statuses other than 2xx whose body is a regular answer. */
  readonly answers?: readonly number[];
  /** The answer is a stream of bytes. The timeout ends when it begins; the signal still cuts it. */
  readonly isDownload?: boolean;
}

export type AttemptOutcome =
  | { readonly kind: "answer"; readonly body: unknown; readonly cluster: string | undefined }
  /** The node belongs to a different cluster than the request was meant for, and did nothing. */
  | { readonly kind: "foreign"; readonly error: CaucusError }
  /** The node refused. For a write, `error.outcome` says whether it may have taken effect. */
  | { readonly kind: "refused"; readonly error: CaucusError }
  /** No connection was made: the node never saw the request. */
  | { readonly kind: "unreachable"; readonly error: CaucusError }
  /** Sent, but no complete answer arrived: the request may have taken effect. */
  | { readonly kind: "lost"; readonly error: CaucusError };

export type Failure = Exclude<AttemptOutcome, { readonly kind: "answer" }>;

export interface AttemptOptions {
  readonly transport: Transport;
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  /** Nodes of any other cluster refuse the request. */
  readonly cluster?: string | undefined;
}

/** Never rejects. */
export async function attempt(
  endpoint: string,
  request: ApiRequest,
  { cluster, signal, timeoutMs, transport }: AttemptOptions,
): Promise<AttemptOutcome> {
  const scope = new Scope(signal);
  const startTimeout = (): void =>
    scope.endAt(clock.monotonicMs() + timeoutMs, () => silence(endpoint, timeoutMs));
  startTimeout();
  try {
    const { isDownload } = request;
    const { bytes, header, status, text } = await transport.send({
      method: request.method,
      url: urlOf(endpoint, request, timeoutMs),
      headers: {
        accept: "application/json",
        ...(request.body === undefined ? {} : JSON_BODY),
        ...(cluster === undefined ? {} : { [CLUSTER_HEADER]: cluster }),
      },
      body: JSON.stringify(request.body),
      signal: isDownload ? new Scope(scope.signal, signal).signal : scope.signal,
      isDownload,
      onProgress: startTimeout,
    });
    const answering = header(CLUSTER_HEADER);
    const body = bytes ?? parseJson(text);
    if (status < 300 || request.answers?.includes(status) === true) {
      const isPage = answering === undefined && /html|json/.test(header("content-type") ?? "");
      if (bytes !== undefined && isPage) {
        scope.end();
        return strangersAnswer(`the response of ${endpoint} is a page, and not what was asked for`);
      }
      if (body !== undefined) return { kind: "answer", body, cluster: answering };
      return { kind: "lost", error: notUnderstood(endpoint) };
    }
    if (cluster !== undefined && answering !== undefined && answering !== cluster) {
      return { kind: "foreign", error: otherCluster(endpoint, answering, cluster) };
    }
    return { kind: "refused", error: errorOfProblem(status, body, header("retry-after")) };
  } catch (thrown) {
    if (thrown instanceof CaucusError && thrown !== scope.signal.reason) {
      return { kind: thrown.code === "unavailable" ? "unreachable" : "refused", error: thrown };
    }
    const kind = thrown instanceof NotConnectedError ? "unreachable" : "lost";
    return { kind, error: transportError(endpoint, thrown, scope.signal) };
  } finally {
    scope.detach();
  }
}

/** Time reserved for the answer to travel back. */
const ANSWER_MS = 100;

function urlOf(
  endpoint: string,
  { path, query, tellTimeout }: ApiRequest,
  timeoutMs: number,
): string {
  const nodeTimeoutMs = Math.max(1, Math.floor(Math.max(timeoutMs - ANSWER_MS, timeoutMs / 2)));
  return apiUrl(endpoint, path, { ...query, timeout_ms: tellTimeout ? nodeTimeoutMs : undefined });
}

const JSON_BODY = { "content-type": "application/json" } as const;

/** Two clusters share no data, so one client must not mix their answers. */
export function otherCluster(endpoint: string, found: string, wanted: string): CaucusError {
  return new CaucusError(
    "wrong_cluster",
    `${endpoint} belongs to cluster ${found}, but this client uses cluster ${wanted}. Either its endpoints ` +
      "are in different clusters, or the cluster was replaced; create a new client to change clusters",
  );
}

/** A success that names no cluster, and is not what a node would answer. */
export function strangersAnswer(message: string): Failure {
  const cause = new StrangerError(200);
  return { kind: "lost", error: new CaucusError("internal", message, { cause }) };
}

function notUnderstood(endpoint: string): CaucusError {
  return new CaucusError("internal", `the response of ${endpoint} is not JSON`);
}

export function silence(endpoint: string, waitedMs: number): CaucusError {
  return new CaucusError("timeout", `${endpoint} did not answer within ${Math.round(waitedMs)} ms`);
}

/** The error for whatever a transport has thrown. `signal` is the one that it was given. */
export function transportError(endpoint: string, cause: unknown, signal: AbortSignal): CaucusError {
  if (signal.aborted) return abortError(signal);
  if (cause instanceof CaucusError) return cause;
  const reason = String(fieldOf(cause, "code") ?? fieldOf(cause, "message"));
  const what =
    cause instanceof NotConnectedError
      ? `${endpoint} can't be reached`
      : `the connection to ${endpoint} broke`;
  return new CaucusError("unavailable", `${what} (${reason})`, { cause });
}
