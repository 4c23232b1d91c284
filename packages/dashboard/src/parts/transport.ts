/** How the page reaches its node. A request times out only after a time in which no byte of it has moved. */
import {
  type Transport,
  type TransportRequest,
  type TransportResponse,
  webTransport,
} from "@caucus/client";

let heardAtMs = Number.NEGATIVE_INFINITY;

/** Whether a part of any answer has arrived since this time of `performance.now()`. */
export function isHeardSince(atMs: number): boolean {
  return heardAtMs > atMs;
}

/** After `ended`, nothing more is sent, and downloads stop. A change that was sent runs to its end. */
export function pageTransport(ended: AbortSignal): Transport {
  const web = webTransport();
  return {
    ...web,
    async send(request) {
      ended.throwIfAborted();
      if (!request.isDownload) return await send(request);
      return await web.send({ ...request, signal: AbortSignal.any([request.signal, ended]) });
    },
  };
}

/** Unlike `fetch`, XMLHttpRequest tells how an upload proceeds. */
function send(request: TransportRequest): Promise<TransportResponse> {
  const { body, headers, method, onProgress, signal, url } = request;
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const exchange = new XMLHttpRequest();
    exchange.open(method, url);
    for (const [name, value] of Object.entries(headers)) exchange.setRequestHeader(name, value);
    exchange.onprogress = onProgress ?? null;
    exchange.upload.onprogress = onProgress ?? null;
    // What has been sent may only lie in a buffer, so it is no sign of the node.
    exchange.addEventListener("progress", () => {
      heardAtMs = performance.now();
    });
    exchange.onload = () =>
      resolve({
        status: exchange.status,
        header: (name) => exchange.getResponseHeader(name) ?? undefined,
        text: exchange.responseText,
      });
    exchange.onloadend = () => reject(new Error("the browser does not say why"));
    signal.addEventListener("abort", () => exchange.abort());
    exchange.send(body);
  });
}
