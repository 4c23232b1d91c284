import { isIP } from "node:net";
import { parseAddress } from "@caucus/base";

/**
 * H26: the names of this node. Refusing requests for any other `Host` stops DNS rebinding: the
 * owner of a name serves a page from it, then points the name at this node. To the browser, that
 * page and this node are now one site, and only `Host` tells them apart. Any IP address is
 * accepted, because a client may reach this node through a mapped address, and an attacker can't
 * point an IP address at another machine. Ports are not compared, because they may be mapped too.
 */
export class HostNames {
  readonly #own: ReadonlySet<string>;
  /** The last accepted `Host`, because clients keep sending the same one. */
  #lastOwn: string | undefined;

  constructor(names: readonly string[]) {
    this.#own = new Set(["localhost", ...names.map((name) => withoutRoot(name.toLowerCase()))]);
  }

  /** A missing `Host` is allowed: HTTP/1.0 does not require it, and browsers always send it. */
  refusalOf(host: string | undefined): string | undefined {
    if (host === undefined || host === "" || host === this.#lastOwn) return undefined;
    const name = nameIn(host.toLowerCase());
    if (name === undefined) {
      return `Host must be a name or an IP address, with or without a port, not ${JSON.stringify(host.toLowerCase().slice(0, 100))}`;
    }
    if (!this.#own.has(name) && isIP(name) === 0) {
      return `${name} is not a known name of this node; to allow it, start the node with --http-hosts ${name} (http_hosts in its configuration file)`;
    }
    this.#lastOwn = host;
    return undefined;
  }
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
