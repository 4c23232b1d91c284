/** Serves the registry over DNS, by UDP and TCP on the same ports. All addresses share the limits. */
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import {
  type Address,
  CaucusError,
  formatAddress,
  type Logger,
  listenError,
  OptionProblems,
  type Partially,
  pickDeclared,
  processScheduler,
} from "@caucus/base";
import { resolveHost } from "@caucus/base/resolve-host";
import type { RunningRegistry } from "@caucus/registry";
import { DNS_DOMAIN, DNS_OPTIONS, type DnsLimits, isDomain } from "./defaults.ts";
import { Responder } from "./responder.ts";
import { UdpSockets } from "./udp-sockets.ts";
import type { MayRead } from "./visibility.ts";
import { Zone } from "./zone.ts";

/** Beyond it, the connection is closed that has asked nothing for the longest time. */
const CONNECTIONS_MAX = 256;
/** An agent must know the role before it loses its members, even if nobody has asked until then. */
const ROLE_EVERY_MS = 500;

export interface DnsOptions extends Partially<DnsLimits> {
  /** In lower case, without a final dot. Default `consul`. */
  readonly domain?: string | undefined;
  /** The label that may stand before the domain, in lower case. Default `dc1`. */
  readonly datacenter?: string | undefined;
  /** Only what this role may discover is shown. Default: everything is. */
  readonly role?: string | undefined;
  /** Returns whether instances with a warning are left out. Default: they are not. */
  readonly isOnlyPassing?: (() => boolean) | undefined;
  /** Instead of a role: the rules of a token of Consul, or undefined while they are not known. */
  readonly tokenRules?: (() => MayRead | undefined) | undefined;
}

export interface DnsServer {
  /** That of the first address. */
  readonly port: number;
  /** Since the start, by response code. */
  readonly counts: Pick<Responder, "answered" | "throttled">;
  close(): Promise<void>;
}

/** Rejects with CaucusError `invalid_argument`, or `unavailable` if an address can't be had. */
export async function startDnsServer(
  running: Pick<RunningRegistry, "mayRoleDiscover" | "registry">,
  addresses: readonly Address[],
  options: DnsOptions,
  logger: Logger,
): Promise<DnsServer> {
  const { datacenter = "dc1", domain = DNS_DOMAIN, role } = options;
  const problems = new OptionProblems();
  if (!isDomain(domain))
    problems.add("domain", domain, "a name of DNS with at most 100 characters");
  if (!isDomain(datacenter) || datacenter.includes("."))
    problems.add("datacenter", datacenter, "one label of DNS");
  const limits = problems.numbers(DNS_OPTIONS, pickDeclared(DNS_OPTIONS, options));
  problems.refuse();
  const { registry } = running;
  const mayDiscover = (service: string): boolean | undefined =>
    role === undefined || running.mayRoleDiscover(role, service);
  const zone = new Zone({
    registry,
    mayDiscover,
    tokenRules: options.tokenRules,
    isOnlyPassing: options.isOnlyPassing,
    domain,
    datacenter,
    ttlSeconds: limits.ttlSeconds,
  });
  const responder = new Responder({
    ...limits,
    zone,
    nodeName: registry.nodeName,
    nowMs: () => performance.now(),
  });
  const respond: Responder["respond"] = (...asked) => {
    try {
      return responder.respond(...asked);
    } catch (thrown) {
      logger.debug("a query of DNS failed", { reason: CaucusError.from(thrown).message });
      return undefined;
    }
  };
  const sockets = await listen(addresses, respond, logger);
  const timer = setInterval(() => mayDiscover(""), ROLE_EVERY_MS);
  const close = (): Promise<void> => {
    clearInterval(timer);
    return sockets.close();
  };
  return { port: sockets.port, counts: responder, close };
}

async function listen(
  addresses: readonly Address[],
  respond: Responder["respond"],
  logger: Logger,
): Promise<Pick<DnsServer, "close" | "port">> {
  const clients = new Set<Socket>();
  const accept = (socket: Socket): void => {
    const [oldest] = clients;
    if (clients.size >= CONNECTIONS_MAX && oldest !== undefined) clients.delete(oldest.destroy());
    clients.add(socket.on("close", () => clients.delete(socket)));
    serveTcp(socket, (query) => {
      if (clients.delete(socket)) clients.add(socket);
      return respond(query, socket.remoteAddress ?? "", "tcp");
    });
  };
  const closers: (() => Promise<unknown>)[] = [];
  const close = async (): Promise<void> => {
    for (const socket of clients) socket.destroy();
    await Promise.all(closers.map((closer) => closer()));
  };
  const [port = 0] = await Array.fromAsync(addresses, async (address) => {
    const tcp = createServer({ allowHalfOpen: true, noDelay: true }, accept);
    const udp = new UdpSockets((query, client) => respond(query, client, "udp"));
    closers.push(() => Promise.all([new Promise((closed) => tcp.close(closed)), udp.close()]));
    try {
      const [host] = await resolveHost(address.host);
      await once(tcp.listen(address.port, host), "listening");
      const bound = tcp.address() as AddressInfo;
      await udp.listen(host, bound.port, logger);
      // What fails later concerns one client.
      tcp.on("error", () => {});
      return bound.port;
    } catch (thrown) {
      await close();
      throw listenError(thrown, formatAddress(address), "--dns-addr");
    }
  });
  return { port, close };
}

/** A connection is closed if no query is completed, or no answer taken, for this long. */
const IDLE_MS = 10_000;
const QUERY_BYTES_MAX = 4_096;
const LENGTH_BYTES = 2;

/** Answers the queries of one connection in order: one for each turn of the event loop. */
function serveTcp(socket: Socket, respond: (query: Buffer) => Buffer | undefined): void {
  const idle = setTimeout(() => socket.destroy(), IDLE_MS);
  let unread: Buffer = Buffer.alloc(0);
  let isAnswering = false;
  const next = (): void => {
    const length = unread.length < LENGTH_BYTES ? 0 : unread.readUInt16BE(0);
    if (length > QUERY_BYTES_MAX) socket.destroy();
    isAnswering = !socket.destroyed && unread.length >= LENGTH_BYTES + length;
    if (!isAnswering) {
      if (socket.readableEnded) socket.end();
      else socket.resume();
      return;
    }
    const answer = respond(unread.subarray(LENGTH_BYTES, LENGTH_BYTES + length));
    unread = unread.subarray(LENGTH_BYTES + length);
    if (answer === undefined) {
      socket.destroy();
      return;
    }
    idle.refresh();
    const framed = Buffer.concat([Buffer.of(answer.length >> 8, answer.length & 0xff), answer]);
    socket.pause().write(framed, () => processScheduler.later("frames", next));
  };
  socket.on("data", (chunk: Buffer) => {
    unread = Buffer.concat([unread, chunk]);
    if (!isAnswering) next();
  });
  socket.on("end", () => isAnswering || socket.end());
  socket.on("error", () => {}).on("close", () => clearTimeout(idle));
}
