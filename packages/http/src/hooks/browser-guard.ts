/**
 * Protects against other websites: any page can make a browser send requests here. Three headers
 * tell which page sent a request. `Origin` comes with every WebSocket and every request except
 * plain GETs. `Sec-Fetch-Site` is missing over plain HTTP, except to loopback. `Referer` can be
 * suppressed by the page.
 */

import { hasBody, problemOf, sendProblem } from "@caucus/server/http";
import type { FastifyReply, FastifyRequest } from "fastify";
import { CLUSTER_HEADER, REVISION_HEADER } from "./cluster-header.ts";

/**
 * H7: refuses requests from pages of other sites, unless their origin is listed. Only listed
 * origins get CORS headers, so no other site can read answers.
 */
export function guardAgainstBrowsers(
  corsOrigins: readonly string[],
  request: FastifyRequest,
  reply: FastifyReply,
): FastifyReply | undefined {
  if (!isFromBrowser(request)) return undefined;
  const { origin } = request.headers;
  if (origin !== undefined && isListed(corsOrigins, origin)) {
    allowOrigin(reply, origin);
    if (isPreflight(request)) return answerPreflight(reply);
  } else if (isForeignPage(request) && !opensDashboard(request)) {
    return sendProblem(reply, problemOf("forbidden", describeRefusal(origin)));
  }
  if (!hasBody(request) || isJson(request)) return undefined;
  const detail = "browsers must send the body as Content-Type: application/json";
  return sendProblem(reply, problemOf("unsupported_media_type", detail));
}

/**
 * H11: an extra check for GET routes that write; runs after the guard above. Any page can send a
 * GET through an image or a link, without a header that names the page. So a browser must prove
 * that the request came from a page of this node.
 */
export function refuseUnprovenPages(
  request: FastifyRequest,
  reply: FastifyReply,
  done: () => void,
): void {
  const { host, origin, referer, "sec-fetch-site": site, "user-agent": agent } = request.headers;
  // The guard above has already checked these two headers.
  const isJudged = origin !== undefined || site !== undefined;
  const isBrowser = referer !== undefined || agent?.startsWith("Mozilla/") === true;
  if (isJudged || !isBrowser || (referer !== undefined && isOwnOrigin(referer, host))) {
    done();
    return;
  }
  const detail =
    "this GET request writes, so browsers may send it only from a page of this node; use the page at " +
    "/docs, or a client like curl";
  sendProblem(reply, problemOf("forbidden", detail));
}

/**
 * `same-site` is foreign too: it may be another port of this host. `none` means the user typed the
 * URL.
 */
function isForeignPage({ headers }: FastifyRequest): boolean {
  const { host, origin, "sec-fetch-site": site } = headers;
  if (origin !== undefined && !isOwnOrigin(origin, host)) return true;
  return site !== undefined && site !== "same-origin" && site !== "none";
}

/** Any page may link to the dashboard, as that of a failed member does. Nothing in its URL acts. */
function opensDashboard({ headers, method, url }: FastifyRequest): boolean {
  const isNavigation =
    headers["sec-fetch-mode"] === "navigate" && headers["sec-fetch-dest"] === "document";
  return (
    method === "GET" && isNavigation && (url === DASHBOARD_PATH || url === `${DASHBOARD_PATH}/`)
  );
}

/**
 * Whether a URL or an origin belongs to this server. Ignores the scheme: a proxy may terminate TLS.
 */
function isOwnOrigin(text: string, host: string | undefined): boolean {
  if (!URL.canParse(text)) return false;
  const url = new URL(text);
  const own = `${url.protocol}//${host}`;
  return url.host !== "" && URL.canParse(own) && new URL(own).host === url.host;
}

/** Ignores `Sec-Fetch-Mode`, because Node's `fetch` sends it too. */
function isFromBrowser({ headers }: FastifyRequest): boolean {
  const { origin, referer, "sec-fetch-site": site } = headers;
  return origin !== undefined || referer !== undefined || site !== undefined;
}

function isJson({ headers }: FastifyRequest): boolean {
  return /^application\/json\s*(;|$)/i.test(headers["content-type"] ?? "");
}

function isListed(corsOrigins: readonly string[], origin: string): boolean {
  return corsOrigins.includes("*") || corsOrigins.includes(origin);
}

function allowOrigin(reply: FastifyReply, origin: string): void {
  reply.header("access-control-allow-origin", origin).header("vary", "Origin");
  reply.header(
    "access-control-expose-headers",
    `ETag, Retry-After, ${CLUSTER_HEADER}, ${REVISION_HEADER}, X-Consul-Index`,
  );
}

function isPreflight(request: FastifyRequest): boolean {
  return (
    request.method === "OPTIONS" && request.headers["access-control-request-method"] !== undefined
  );
}

function answerPreflight(reply: FastifyReply): FastifyReply {
  return reply
    .code(204)
    .header("access-control-allow-methods", "GET, HEAD, POST, PUT, PATCH, DELETE")
    .header(
      "access-control-allow-headers",
      `Content-Type, Accept, Authorization, If-Match, If-None-Match, Last-Event-ID, traceparent, tracestate, ${CLUSTER_HEADER}, X-Consul-Token`,
    )
    .header("access-control-max-age", "600")
    .send();
}

function describeRefusal(origin: string | undefined): string {
  const who = origin === undefined ? "another site" : `origin ${origin.slice(0, 100)}`;
  return `this request comes from a page of ${who}; only pages of this node and of the origins in cors_origins may send it`;
}

/** The path of Swagger UI; `/` redirects browsers there. */
export const SWAGGER_UI_PREFIX = "/docs";
export const DASHBOARD_PATH = "/ui";
