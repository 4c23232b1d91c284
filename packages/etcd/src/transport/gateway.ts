/** What the port answers besides gRPC: the JSON gateway, and the paths that monitors ask for. */
import { createServer, type Server as Http, type ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { Call, PROMETHEUS_TYPE } from "@caucus/server";
import { statusOf } from "../calls/status.ts";
import { clusterVersion } from "../options.ts";
import { unserved } from "../services/methods.ts";
import { answerProbe, type Page, PROBE_PATHS } from "../services/probes.ts";
import { GatewayExchange } from "./gateway-exchange.ts";
import { bearerIn } from "./grpc-exchange.ts";
import type { PlainRequest, PlainResponse, ServePlain } from "./plain-http2.ts";
import type { PortParts } from "./port-parts.ts";
import { requestLimits } from "./request-reader.ts";

const HEADERS_TIMEOUT_MS = 10_000;
const IDLE_MS = 75_000;

export function createGateway(parts: PortParts): ServePlain {
  const { dispatcher, methods, server } = parts;
  const byPath = new Map(methods.flatMap((method) => method.paths.map((path) => [path, method])));
  const limits = requestLimits(parts);
  return (request, response) => {
    const [url = "", query = ""] = (request.url ?? "").split("?", 2);
    const [, path] = /^\/v3(?:beta|alpha)?\/(.+)$/.exec(url) ?? [];
    const method = byPath.get(path ?? "");
    if (method === undefined || request.method !== "POST" || isOfWebPage(request)) {
      // Over HTTP/2, anybody could keep such a request open by giving its answer no window.
      parts.connections.strangers.enter(response);
      response.once("close", () => parts.connections.strangers.leave(response));
    }
    if (isOfWebPage(request)) send(response, failure(403, 7, WEB_PAGES));
    else if (path === undefined) {
      server.lane.run(request.socket, "watching", () => {
        void pageOf(parts, request, url, query)
          .catch(failureOf)
          .then((ready) => send(response, ready));
      });
    } else if (request.method !== "POST") send(response, failure(405, 12, "caucus: use POST"));
    else if (method !== undefined) {
      dispatcher.dispatch(method, new GatewayExchange(request, response, method, limits));
    } else {
      const status = unserved(path);
      send(response, status ? failureOf(status) : failure(404, 5, "Not Found"));
    }
  };
}

/** A server for HTTP/1.1 that never listens: it is given its connections. */
export function createHttp1Server(serve: ServePlain): Http {
  const options = {
    headersTimeout: HEADERS_TIMEOUT_MS,
    requestTimeout: 0,
    keepAliveTimeout: IDLE_MS,
  };
  const latest = new WeakMap<Socket, ServerResponse>();
  return createServer(options, (request, response) => {
    const before = latest.get(request.socket);
    latest.set(request.socket, response);
    if (response.socket !== null) serve(request, response);
    // A quick client has read the whole answer before Node learns that it was sent.
    else if (before?.writableEnded)
      response.once("socket", () => process.nextTick(serve, request, response));
    // Node gives a pipelined request its socket only after the answers before it, and never closes it.
    else request.socket.destroy();
  });
}

const WEB_PAGES = "caucus: this port does not serve web pages; they can use the HTTP API";

/** The gateway reads a body of any type, so any page could write to a node that has no secret. */
function isOfWebPage({ headers }: PlainRequest): boolean {
  return headers.origin !== undefined || (headers["sec-fetch-site"] ?? "none") !== "none";
}

async function pageOf(
  parts: PortParts,
  request: PlainRequest,
  url: string,
  query: string,
): Promise<Page> {
  const { config, server } = parts;
  if (url.startsWith("/v2/")) return failure(404, 5, "caucus: etcd's v2 API is not served; use v3");
  if (!["/version", "/metrics", ...PROBE_PATHS].includes(url)) return failure(404, 5, "Not Found");
  if (request.method !== "GET" && request.method !== "HEAD")
    return failure(405, 12, "caucus: use GET");
  if (url === "/version") {
    const cluster = clusterVersion(config);
    return json(200, { etcdserver: config.version, etcdcluster: cluster, storage: cluster });
  }
  if (url === "/metrics") {
    const { headers, socket } = request;
    // A page whose name leads here sends no Origin with a GET.
    const foreign = server.hostNames.refusalOf(headers.host, socket);
    if (foreign !== undefined) {
      server.mistakes.note(socket, { of: "host", why: foreign });
      return failure(421, 7, `caucus: ${foreign}`);
    }
    const describe = (): { action: string } => ({ action: "GET /metrics" });
    const { anonymousRole, certificateRole } = parts.config;
    const bearer = bearerIn(headers.authorization);
    await server.authenticate(
      new Call({
        socket,
        bearer,
        access: "metrics",
        isProbe: true,
        anonymousRole,
        certificateRole,
        describe,
      }),
    );
    const text = await server.metrics.text();
    server.config.slices.owe(text.length);
    return { status: 200, type: PROMETHEUS_TYPE, text };
  }
  return answerProbe(parts, url, new URLSearchParams(query));
}

function json(status: number, body: object): Page {
  return { status, text: JSON.stringify(body) };
}

function failure(status: number, code: number, message: string): Page {
  return json(status, { error: message, code, message });
}

function failureOf(thrown: unknown): Page {
  const { code, httpStatus, message } = statusOf(thrown);
  return failure(httpStatus, code, message);
}

function send(response: PlainResponse, { status, text, type = "application/json" }: Page): void {
  const headers = { "content-type": type, "content-length": Buffer.byteLength(text) };
  response.writeHead(status, headers).end(text);
}
