/** Serves the registry over DNS, by UDP and TCP on one port. */
import { createSocket, type Socket as UdpSocket } from "node:dgram";
import { once } from "node:events";
import { type AddressInfo, createServer, isIPv6, type Socket } from "node:net";
import {
  CaucusError,
  formatAddress,
  type Logger,
  listenError,
  OptionProblems,
  type Partially,
  pickDeclared,
} from "@caucus/base";
import { resolveHost } from "@caucus/base/resolve-host";
import type { RunningRegistry } from "@caucus/registry";
import { DNS_DOMAIN, DNS_OPTIONS, type DnsLimits, isDomain } from "./defaults.ts";
import { Responder } from "./responder.ts";
import { serveTcp } from "./tcp-client.ts";
import { Zone } from "./zone.ts";

/** Beyond it, the connection is closed that has asked nothing for the longest time. */
const CONNECTIONS_MAX = 256;
const UNSENT_MAX = 1_024;
/** An agent must know the role before it loses its members, even if nobody has asked until then. */
const ROLE_EVERY_MS = 500;

export interface DnsOptions extends Partially<DnsLimits> {
  /** In lower case, without a final dot. Default `consul`. */
  readonly domain?: string | undefined;
  /** Only what this role may discover is shown. Default: everything is. */
  readonly role?: string | undefined;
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
  const { domain = DNS_DOMAIN, role } = options;
  const problems = new OptionProblems();
  if (!isDomain(domain))
    problems.add("domain", domain, "a name of DNS with at most 100 characters");
  const limits = problems.numbers(DNS_OPTIONS, pickDeclared(DNS_OPTIONS, options));
  problems.refuse();
  const { registry } = running;
  const mayDiscover = (service: string): boolean | undefined =>
    role === undefined || running.mayRoleDiscover(role, service);
  const zone = new Zone({ registry, mayDiscover, domain, ttlSeconds: limits.ttlSeconds });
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
  let udp: UdpSocket | undefined;
  const timer = setInterval(() => mayDiscover(""), ROLE_EVERY_MS);
  const close = async (): Promise<void> => {
    clearInterval(timer);
    for (const socket of clients) socket.destroy();
    await Promise.all(
      [tcp, udp].map((each) => new Promise((closed) => each?.close(() => closed(0)) ?? closed(0))),
    );
  };
  try {
    const [host] = await resolveHost(address.host);
    await once(tcp.listen(address.port, host), "listening");
    const { port } = tcp.address() as AddressInfo;
    udp = udpSocket(host, respond);
    await once(udp.bind(port, host), "listening");
    // What fails later concerns one client.
    for (const each of [tcp, udp]) each.on("error", () => {});
    return { port, counts: responder, close };
  } catch (thrown) {
    await close();
    throw listenError(thrown, formatAddress(address), "--dns-addr");
  }
}

function udpSocket(host: string, respond: Responder["respond"]): UdpSocket {
  const socket = createSocket(isIPv6(host) ? "udp6" : "udp4");
  return socket.on("message", (bytes, { address, port }) => {
    if (port === 0 || socket.getSendQueueCount() >= UNSENT_MAX) return;
    const answer = respond(bytes, address, "udp");
    if (answer !== undefined) socket.send(answer, port, address);
  });
}
