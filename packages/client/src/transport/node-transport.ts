/** The transport of Node.js: `node:http` or `node:https`, with Server-Sent Events for subscriptions. */
import type { Agent, IncomingMessage } from "node:http";
import { SentEventReader } from "@caucus/base";
import { parseJson } from "../answers/json.ts";
import { errorOfProblem } from "../answers/problem.ts";
import {
  apiUrl,
  CLUSTER_HEADER,
  lockPath,
  NotConnectedError,
  type Subscription,
  type Transport,
  type TransportRequest,
} from "./transport.ts";

/** A machine that is switched off refuses nothing. This leaves time to ask another one. */
const CONNECT_MS_MAX = 2_500;

export interface NodeTransportOptions {
  /**
   * An `http.Agent`, or an `https.Agent` with a CA and a certificate. Default: the global one of
   * Node.js, which keeps connections alive.
   */
  readonly agent?: object;
}

export function nodeTransport({ agent }: NodeTransportOptions = {}): Transport {
  return {
    async send(request) {
      const response = await begin(request, agent);
      const header = (name: string): string | undefined => response.headers[name]?.toString();
      return { status: response.statusCode ?? 0, header, text: await textOf(response) };
    },
    async *subscribe(endpoint, subscription, signal) {
      const response = await begin(requestOf(endpoint, subscription, signal), agent);
      const { headers, statusCode = 0 } = response;
      if (statusCode !== 200) throw errorOfProblem(statusCode, parseJson(await textOf(response)));
      // Such a node may join another cluster later, and tell of that one's keys.
      if (headers[CLUSTER_HEADER] !== subscription.cluster) throw new Error("it has no cluster");
      if (subscription.kind === "watch") yield { kind: "opened" };
      const reader = new SentEventReader();
      for await (const text of response) {
        for (const { data, name } of reader.read(text)) yield { ...data, kind: name || "events" };
      }
    },
  };
}

function requestOf(
  endpoint: string,
  { cluster, ...subscription }: Subscription,
  signal: AbortSignal,
): TransportRequest {
  const headers = { accept: "text/event-stream", ...(cluster && { [CLUSTER_HEADER]: cluster }) };
  if (subscription.kind === "watch") {
    const url = apiUrl(endpoint, "/api/watch", { ...subscription, kind: undefined });
    return { method: "GET", url, headers, body: undefined, signal };
  }
  const { lease, name, value } = subscription;
  return {
    method: "POST",
    url: apiUrl(endpoint, lockPath(name)),
    headers: { ...headers, "content-type": "application/json" },
    body: JSON.stringify({ lease, value }),
    signal,
  };
}

/** Resolves once the head of the response has come. */
function begin(wanted: TransportRequest, agent: object | undefined): Promise<IncomingMessage> {
  const { body, headers, method, signal, url } = wanted;
  const isSecure = url.startsWith("https:");
  // Not an import, so that browsers and bundlers can load this file.
  const { request } = process.getBuiltinModule(isSecure ? "node:https" : "node:http");
  return new Promise((resolve, reject) => {
    const sending = request(url, { method, headers, signal, agent: agent as Agent | undefined });
    let isSent = false;
    sending.once("socket", (socket) => {
      const timer = setTimeout(() => sending.destroy(new Error("ETIMEDOUT")), CONNECT_MS_MAX);
      sending.once("close", () => clearTimeout(timer));
      const send = (): void => {
        clearTimeout(timer);
        isSent = !socket.destroyed;
        if (isSent) sending.end(body);
      };
      if (socket.connecting) socket.once(isSecure ? "secureConnect" : "connect", send);
      // A whole turn of the event loop shows whether the node has closed this connection meanwhile.
      else setImmediate(() => setImmediate(send));
    });
    sending.on("error", () => {});
    sending.once("error", (cause: NodeJS.ErrnoException) => {
      if (isSent) reject(cause);
      else if (sending.reusedSocket && !signal.aborted) resolve(begin(wanted, agent));
      else reject(new NotConnectedError(cause.code ?? cause.message, { cause }));
    });
    sending.once("response", (response) => resolve(response.setEncoding("utf8")));
  });
}

async function textOf(response: IncomingMessage): Promise<string> {
  let text = "";
  for await (const chunk of response) text += chunk;
  return text;
}
