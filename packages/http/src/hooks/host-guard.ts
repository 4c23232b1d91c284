import { isIP } from "node:net";
import { parseAddress } from "@caucus/base";
import type { FastifyInstance, FastifyRequest } from "fastify";
import { problemOf, sendProblem } from "../errors/problem.ts";

/**
 * H26: refuses requests whose `Host` is not a name of this node. This stops DNS rebinding: the
 * owner of a name serves a page from it, then points the name at this node. To the browser, that
 * page and this node are now one site, and only `Host` tells them apart. Any IP address is
 * accepted, because a client may reach this node through a mapped address, and an attacker can't
 * point an IP address at another machine. Ports are not compared, because they may be mapped too.
 */
export function refuseForeignHosts(app: FastifyInstance, names: readonly string[]): void {
  const own = new Set(["localhost", ...names.map((name) => withoutRoot(name.toLowerCase()))]);
  /** The last accepted `Host`, because clients keep sending the same one. */
  let lastOwn: string | undefined;
  app.addHook("onRequest", (request, reply, done) => {
    if (countHosts(request) > 1) {
      const detail = "the request must have only one Host header";
      sendProblem(reply, problemOf("invalid_argument", detail));
      return;
    }
    const { host } = request.headers;
    // A missing `Host` is allowed: HTTP/1.0 does not require it, and browsers always send it.
    if (host === undefined || host === "" || host === lastOwn || isOwn(own, host.toLowerCase())) {
      lastOwn = host;
      done();
      return;
    }
    sendProblem(reply, problemOf("misdirected", describeRefusal(host.toLowerCase())));
  });
}

function isOwn(own: ReadonlySet<string>, host: string): boolean {
  const name = nameIn(host);
  return name !== undefined && (own.has(name) || isIP(name) !== 0);
}

/** The name or IP address in a `Host`, whose port is optional. */
function nameIn(host: string): string | undefined {
  const relative = withoutRoot(host);
  return (parseAddress(relative, 0) ?? parseAddress(`${relative}:0`, 0))?.host;
}

/** A final dot only says that a name is complete. */
function withoutRoot(host: string): string {
  return host.replace(/\.(?=(:\d*)?$)/, "");
}

/** Counts the raw headers, because Node keeps only the first `Host` in `headers`. */
function countHosts({ raw: { rawHeaders } }: FastifyRequest): number {
  let count = 0;
  for (let at = 0; at < rawHeaders.length; at += 2) {
    if (rawHeaders[at]?.toLowerCase() === "host") count += 1;
  }
  return count;
}

function describeRefusal(host: string): string {
  const name = nameIn(host);
  if (name === undefined) {
    return `Host must be a name or an IP address, with or without a port, not ${JSON.stringify(host.slice(0, 100))}`;
  }
  return `${name} is not a known name of this node; to allow it, start the node with --http-hosts ${name} (http_hosts in its configuration file)`;
}
