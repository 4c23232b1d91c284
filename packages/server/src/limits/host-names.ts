import { isIP, type Socket } from "node:net";
import { type Address, isLoopback, parseAddress, parseIp } from "@caucus/base";

/** Public DNS gives these names to nobody: those without a dot, and those of private zones. */
const PRIVATE_NAME = /^[^.]+$|\.(consul|internal|cluster\.local)$/;

type LocalEnd = Partial<Pick<Socket, "localAddress" | "localPort">>;

/**
 * H26: the names of this node. Refusing requests for any other `Host` stops DNS rebinding: the
 * owner of a name serves a page from it, then points the name at this node. To the browser, that
 * page and this node are now one site, and only `Host` tells them apart. Any IP address is
 * accepted, because a client may reach this node through a mapped address, and an attacker can't
 * point an IP address at another machine. Ports are not compared, because they may be mapped too.
 *
 * Only a hostile local network can serve a page under a private name. It can reach a listener beyond
 * loopback anyway, so such a listener accepts these names, and one on loopback does not.
 */
export class HostNames {
  readonly #own: ReadonlySet<string>;
  /** Those on which the node listens to all interfaces. */
  readonly #openPorts = new Set<number | undefined>();
  /** The last accepted `Host`, because clients keep sending the same one. */
  #lastOwn: string | undefined;

  constructor(names: readonly string[]) {
    this.#own = new Set(["localhost", ...names.map((name) => withoutRoot(name.toLowerCase()))]);
  }

  /** Call it for each port that is bound. */
  listensOn({ host, port }: Address): void {
    if (parseIp(host)?.every((octet) => octet === 0)) this.#openPorts.add(port);
  }

  /** A missing `Host` is allowed: HTTP/1.0 does not require it, and browsers always send it. */
  refusalOf(host: string | undefined, socket: LocalEnd = {}): string | undefined {
    if (host === undefined || host === "" || host === this.#lastOwn) return undefined;
    const name = nameIn(host.toLowerCase());
    if (name === undefined) {
      return `Host must be a name or an IP address, with or without a port, not ${JSON.stringify(host.toLowerCase().slice(0, 100))}`;
    }
    if (!this.#own.has(name) && isIP(name) === 0) {
      if (PRIVATE_NAME.test(name) && this.#isBeyondLoopback(socket)) return undefined;
      return `${name} is not a known name of this node; to allow it, start the node with --http-hosts ${name} (http_hosts in its configuration file)`;
    }
    this.#lastOwn = host;
    return undefined;
  }

  #isBeyondLoopback({ localAddress, localPort }: LocalEnd): boolean {
    return (
      localAddress !== undefined && (!isLoopback(localAddress) || this.#openPorts.has(localPort))
    );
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
