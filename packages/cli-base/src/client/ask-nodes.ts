import { CaucusError, isErrorCode, printable } from "@caucus/base";
import { type ClientOptions, nodeTransport, type TransportResponse } from "@caucus/client";

export interface NodeRequest extends Pick<ClientOptions, "token" | "transport"> {
  readonly path: string;
  /** Default: POST with a body, otherwise GET. */
  readonly method?: "PUT";
  /** Sent as JSON. */
  readonly body?: object;
  /** For each node. */
  readonly timeoutMs: number;
}

/**
 * For the routes that are no business of the client library. Asks one node after
 * the other until one answers, or refuses in a way that the others would too.
 */
export async function askNodes<Body>(
  endpoints: readonly string[],
  request: NodeRequest,
): Promise<Body> {
  const failures: string[] = [];
  for (const endpoint of endpoints) {
    try {
      return JSON.parse((await askNode(endpoint, request)).text);
    } catch (thrown) {
      const { code, message } = CaucusError.from(thrown);
      if (["unauthenticated", "permission_denied", "invalid_argument"].includes(code)) throw thrown;
      failures.push(message.includes(endpoint) ? message : `${endpoint}: ${message}`);
    }
  }
  throw new CaucusError("unavailable", failures.join("; "));
}

/** Rejects unless the status is one of `accepted`. */
export async function askNode(
  endpoint: string,
  { body, method, path, timeoutMs, token, transport = nodeTransport() }: NodeRequest,
  accepted: readonly number[] = [200],
): Promise<TransportResponse> {
  const shown = typeof token === "function" ? await token() : token;
  const response = await transport.send({
    method: method ?? (body === undefined ? "GET" : "POST"),
    url: endpoint + path,
    headers: {
      "content-type": "application/json",
      ...(shown && { authorization: `Bearer ${shown.trim()}` }),
    },
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(timeoutMs),
  });
  if (accepted.includes(response.status)) return response;
  const answer: { readonly code?: unknown; readonly detail?: unknown } = JSON.parse(response.text);
  throw new CaucusError(
    isErrorCode(answer.code) ? answer.code : "unavailable",
    printable(String(answer.detail)),
  );
}
