import { CaucusError, isErrorCode, printable } from "@caucus/base";
import { type ClientOptions, nodeTransport } from "@caucus/client";

export interface NodeRequest extends Pick<ClientOptions, "token" | "transport"> {
  readonly path: string;
  /** Sent as JSON with POST. */
  readonly body?: object;
  /** For each node. */
  readonly timeoutMs: number;
}

/**
 * For the routes about the secret, which are no business of the client library. Asks one node after
 * the other until one answers, or refuses in a way that the others would too.
 */
export async function askNodes<Body>(
  endpoints: readonly string[],
  request: NodeRequest,
): Promise<Body> {
  const failures: string[] = [];
  for (const endpoint of endpoints) {
    try {
      return (await askNode(endpoint, request)) as Body;
    } catch (thrown) {
      const { code, message } = CaucusError.from(thrown);
      if (["unauthenticated", "permission_denied", "invalid_argument"].includes(code)) throw thrown;
      failures.push(message.includes(endpoint) ? message : `${endpoint}: ${message}`);
    }
  }
  throw new CaucusError("unavailable", failures.join("; "));
}

async function askNode(
  endpoint: string,
  { body, path, timeoutMs, token, transport = nodeTransport() }: NodeRequest,
): Promise<unknown> {
  const shown = typeof token === "function" ? await token() : token;
  const { status, text } = await transport.send({
    method: body === undefined ? "GET" : "POST",
    url: endpoint + path,
    headers: {
      "content-type": "application/json",
      ...(shown && { authorization: `Bearer ${shown.trim()}` }),
    },
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(timeoutMs),
  });
  const answer: { readonly code?: unknown; readonly detail?: unknown } = JSON.parse(text);
  if (status === 200) return answer;
  throw new CaucusError(
    isErrorCode(answer.code) ? answer.code : "unavailable",
    printable(String(answer.detail)),
  );
}
