import { once } from "node:events";
import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import { type RequestOptions, request } from "node:https";
import { text } from "node:stream/consumers";

export interface HttpsOptions extends RequestOptions {
  /** Sent as JSON, by default with POST. */
  readonly json?: unknown;
}

export interface HttpsAnswer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

/** One request, on its own connection unless `agent` is given. `fetch` takes no certificates. */
export async function requestHttps(
  url: string,
  { json, ...options }: HttpsOptions,
): Promise<HttpsAnswer> {
  const sent = request(url, {
    agent: false,
    method: json === undefined ? "GET" : "POST",
    ...options,
  });
  if (json !== undefined) sent.setHeader("content-type", "application/json");
  sent.on("error", () => {}).end(JSON.stringify(json));
  const [response] = (await once(sent, "response")) as [IncomingMessage];
  return {
    status: response.statusCode ?? 0,
    headers: response.headers,
    text: await text(response),
  };
}
