/** Serves the registry over DNS, by UDP and TCP on one port. */
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import {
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
  readonly port: number;
  /** Since the start, by response code. */
  readonly counts: Pick<Responder, "answered" | "throttled">;
  close(): Promise<void>;
}

/** Rejects with CaucusError `invalid_argument`, or `unavailable` if the address can't be had. */
export async function startDnsServer(
  running: Pick<RunningRegistry, "mayRoleDiscover" | "registry">,
  address: { readonly host: string; readonly port: number },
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
  const clients = new Set<Socket>();
  const tcp = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
    const [oldest] = clients;
    if (clients.size >= CONNECTIONS_MAX && oldest !== undefined) clients.delete(oldest.destroy());
    clients.add(socket.on("close", () => clients.delete(socket)));
    serveTcp(socket, (query) => {
      if (clients.delete(socket)) clients.add(socket);
      return respond(query, socket.remoteAddress ?? "", "tcp");
    });
  });
  const udp = new UdpSockets((query, client) => respond(query, client, "udp"));
  const timer = setInterval(() => mayDiscover(""), ROLE_EVERY_MS);
  const close = async (): Promise<void> => {
    clearInterval(timer);
    for (const socket of clients) socket.destroy();
    await Promise.all([new Promise((closed) => tcp.close(closed)), udp.close()]);
  };
  try {
    const [host] = await resolveHost(address.host);
    await once(tcp.listen(address.port, host), "listening");
    const { port } = tcp.address() as AddressInfo;
    await udp.listen(host, port, logger);
    // What fails later concerns one client.
    tcp.on("error", () => {});
    return { port, counts: responder, close };
  } catch (thrown) {
    await close();
    throw listenError(thrown, formatAddress(address), "--dns-addr");
  }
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
