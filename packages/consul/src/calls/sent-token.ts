import { unescape as unescapeQuery } from "node:querystring";
import { isLoopback } from "@caucus/base";
import { ANONYMOUS } from "@caucus/kv";
import { bearerOf, hasCertificate } from "@caucus/server/http";
import type { FastifyRequest } from "fastify";
import type { ConsulOptions } from "../options.ts";

/** Makes a client's token its bearer. This runs before the gate, and before an agent passes the request on. */
export function adoptToken(
  request: FastifyRequest,
  { consul, security }: { readonly consul: ConsulOptions; readonly security?: unknown },
  ignoresToken: boolean,
): void {
  const { allowsTokenInUrl, defaultToken } = consul;
  const { headers } = request;
  // Without a secret, a token has no effect, so it is only kept from going further.
  const inUrl = allowsTokenInUrl || security === undefined ? takeToken(request) : undefined;
  const token = (security && inUrl) || headers["x-consul-token"];
  if (token) headers.authorization = `Bearer ${token}`;
  // Consul passes over other schemes, such as the `Basic` of a proxy.
  else if (!/^bearer +\S/i.test(headers.authorization ?? "")) delete headers.authorization;
  // By this header, a member tells the client's own token from an agent's default token.
  const sent = bearerOf(request);
  if (sent && headers.via === undefined) headers["x-consul-token"] = sent;
  // That is the secret of the anonymous token, which no other API must take.
  if (ignoresToken || headers.authorization === `Bearer ${ANONYMOUS}`) delete headers.authorization;
  else if (
    defaultToken !== undefined &&
    !headers.authorization &&
    isLocal(request) &&
    !hasCertificate(request)
  )
    headers.authorization = `Bearer ${defaultToken()}`;
}

/** H189: a proxy on this machine speaks for clients that are not. */
function isLocal({ headers, raw: { socket } }: FastifyRequest): boolean {
  const isProxied = headers["x-forwarded-for"] !== undefined || headers.forwarded !== undefined;
  return !isProxied && isLoopback(socket.remoteAddress ?? "");
}

/** Removes `?token=` from the request, so that no log or other node sees it in the URL. */
function takeToken({ query, raw }: FastifyRequest): string | undefined {
  const given = query as { token?: string | string[] };
  if (given.token === undefined) return undefined;
  const [token] = [given.token].flat();
  delete given.token;
  const { url = "" } = raw;
  const queryAt = url.indexOf("?") + 1;
  const pairs = url.slice(queryAt).split("&");
  raw.url =
    url.slice(0, queryAt) +
    pairs.filter((pair) => unescapeQuery(pair).split("=")[0] !== "token").join("&");
  // Whatever is not printable ASCII can't be a token, nor be sent in a header.
  return token?.replace(/[^!-~]/g, "?");
}
