/**
 * Derives the addresses of a node from its flags:
 *
 * | given                         | API            | gRPC         | gossip         |
 * |-------------------------------|----------------|--------------|----------------|
 * | nothing                       | 127.0.0.1:10000 for all three                  |
 * | `--listen L`                  | L for all three                                |
 * | `--api-addr A`                | A for all three                                |
 * | `--rpc-addr R`                | 127.0.0.1:8080 | R            | 127.0.0.1:9000 |
 * | `--rpc-addr R --api-addr A`   | A              | R            | A              |
 *
 * `--gossip-addr` always wins. Together with `--listen`, each of the other flags changes only its
 * own address. Where a flag has several addresses, the table is about the first.
 */
import { type Address, CaucusError, formatAddress, parseAddress, parseIp } from "@caucus/base";

export interface AddressFlags {
  readonly listen?: string | undefined;
  readonly api?: string | undefined;
  readonly rpc?: string | undefined;
  readonly gossip?: string | undefined;
  /**
   * The address that others use: `host:port` if API and gRPC share one address, otherwise only a
   * host. If gossip has a separate port, it keeps that port.
   */
  readonly public?: string | undefined;
  readonly dns?: string | undefined;
  readonly etcd?: string | undefined;
  readonly publicEtcd?: string | undefined;
}

/** The addresses of a node, each as `host:port`. */
export interface Addresses {
  readonly api: string;
  readonly rpc: string;
  readonly gossip: string;
  /**
   * The addresses that other nodes and clients use. The same as `api`, `rpc` and `gossip` unless
   * `--public-addr` is given.
   */
  readonly publicApi: string;
  readonly publicRpc: string;
  readonly publicGossip: string;
  /** Absent unless the node answers DNS. */
  readonly dns?: string;
  /** Both are absent unless the node serves the etcd API. */
  readonly etcd?: string;
  readonly publicEtcd?: string;
  /** The further addresses of `api`, `dns` and `etcd`, which nobody is told. Absent if there are none. */
  readonly moreApi?: readonly string[];
  readonly moreDns?: readonly string[];
  readonly moreEtcd?: readonly string[];
}

const DEFAULT_LISTEN = "127.0.0.1:10000";
const DEFAULT_API = "127.0.0.1:8080";
const DEFAULT_GOSSIP = "127.0.0.1:9000";

/** Pure. Throws CaucusError `invalid_argument` if others could not connect to an address. */
export function resolveAddresses(flags: AddressFlags): Addresses {
  const [listen, ...moreListen] = listOf("--listen", flags.listen);
  const [api, ...moreOfApi] = listOf("--api-addr", flags.api);
  const [dns, ...moreDns] = listOf("--dns-addr", flags.dns);
  const [etcd, ...moreEtcd] = listOf("--etcd-addr", flags.etcd);
  if (api !== undefined && moreListen.length > 0)
    throw invalid(
      "with --api-addr, --listen takes only one address; list the others in --api-addr",
    );
  const moreApi = [...moreListen, ...moreOfApi];
  const own = {
    ...ownAddresses({ ...flags, listen, api }),
    ...(dns === undefined ? {} : { dns }),
    ...(moreApi.length > 0 && { moreApi }),
    ...(moreDns.length > 0 && { moreDns }),
    ...(moreEtcd.length > 0 && { moreEtcd }),
  };
  if (moreApi.includes(own.rpc))
    throw invalid(`${own.rpc} is for other nodes, so it must be the first address for HTTP`);
  const taken = [own.api, own.rpc, ...moreApi];
  const ofDns = [dns, ...moreDns].find(
    (one) => one && [...taken, own.gossip, etcd, ...moreEtcd].includes(one),
  );
  if (ofDns)
    throw invalid(`--dns-addr needs a port of its own, but the node uses ${ofDns} already`);
  if (etcd === undefined) return own;
  const ofEtcd = [etcd, ...moreEtcd].find((one) => taken.includes(one));
  if (ofEtcd) {
    throw invalid(
      `--etcd-addr needs a port of its own, but the node has ${ofEtcd} for HTTP or for other nodes`,
    );
  }
  const { host } = parsed(flags.public === undefined ? etcd : own.publicApi);
  const publicEtcd = flags.publicEtcd ?? formatAddress({ host, port: portOf(etcd) });
  refuseUnspecified(publicEtcd, "clients", "--etcd-public-addr");
  return { ...own, etcd, publicEtcd };
}

/** All addresses on which a node serves each protocol. */
export function listenersOf(addresses: Addresses): Record<"api" | "dns" | "etcd", string[]> {
  const { api, dns, etcd, moreApi = [], moreDns = [], moreEtcd = [] } = addresses;
  return {
    api: [api, ...moreApi],
    dns: dns === undefined ? [] : [dns, ...moreDns],
    etcd: etcd === undefined ? [] : [etcd, ...moreEtcd],
  };
}

/** The system would call an address in use that another one of the list includes. */
function listOf(option: string, text: string | undefined): string[] {
  const all = [...new Set(text?.split(","))];
  for (const wide of all) {
    const narrow = all.find((one) => one !== wide && includes(parsed(wide), parsed(one)));
    if (narrow)
      throw invalid(`${option} has ${wide}, which includes ${narrow}; remove one of them`);
  }
  return all;
}

function includes({ host, port }: Address, other: Address): boolean {
  const ip = other.host === "localhost" ? "127.0.0.1" : other.host;
  const isIncluded =
    host === "::" || host === ip || (host === "0.0.0.0" && parseIp(ip)?.length === 4);
  return port === other.port && isIncluded;
}

function invalid(message: string): CaucusError {
  return new CaucusError("invalid_argument", message);
}

function ownAddresses(flags: AddressFlags): Addresses {
  const bound = boundAddresses(flags);
  if (flags.public === undefined) {
    refuseUnspecified(bound.api);
    refuseUnspecified(bound.rpc);
    refuseUnspecified(bound.gossip);
    return {
      ...bound,
      publicApi: bound.api,
      publicRpc: bound.rpc,
      publicGossip: bound.gossip,
    };
  }
  return { ...bound, ...publicAddresses(flags.public, bound) };
}

function boundAddresses(flags: AddressFlags): Pick<Addresses, "api" | "rpc" | "gossip"> {
  const { listen, api, rpc, gossip } = flags;
  if (listen !== undefined) {
    return { api: api ?? listen, rpc: rpc ?? listen, gossip: gossip ?? listen };
  }
  if (rpc === undefined) {
    const all = api ?? DEFAULT_LISTEN;
    return { api: all, rpc: all, gossip: gossip ?? all };
  }
  if (api === undefined) return { api: DEFAULT_API, rpc, gossip: gossip ?? DEFAULT_GOSSIP };
  return { api, rpc, gossip: gossip ?? api };
}

function publicAddresses(
  given: string,
  { api, gossip, rpc }: Pick<Addresses, "api" | "rpc" | "gossip">,
): Pick<Addresses, "publicApi" | "publicRpc" | "publicGossip"> {
  const whole = parseAddress(given);
  if (whole !== undefined) {
    if (api !== rpc) {
      throw new CaucusError(
        "invalid_argument",
        `--public-addr must be a host without a port, because HTTP and gRPC use different ports, not ${JSON.stringify(given)}`,
      );
    }
    const publicGossip =
      gossip === api ? given : formatAddress({ host: whole.host, port: portOf(gossip) });
    return { publicApi: given, publicRpc: given, publicGossip };
  }
  const host = given.replace(/^\[(.*)\]$/, "$1");
  if (parseAddress(formatAddress({ host, port: 1 })) === undefined) {
    throw new CaucusError(
      "invalid_argument",
      `--public-addr must be host:port or a host, like db1, eth0 or 10.0.0.0/8, not ${JSON.stringify(given)}`,
    );
  }
  return {
    publicApi: formatAddress({ host, port: portOf(api) }),
    publicRpc: formatAddress({ host, port: portOf(rpc) }),
    publicGossip: formatAddress({ host, port: portOf(gossip) }),
  };
}

function portOf(address: string): number {
  return parsed(address).port;
}

function parsed(address: string): Address {
  const result = parseAddress(address);
  if (result === undefined) {
    throw new CaucusError(
      "invalid_argument",
      `an address must be host:port, not ${JSON.stringify(address)}`,
    );
  }
  return result;
}

function refuseUnspecified(address: string, who = "other nodes", flag = "--public-addr"): void {
  if (!isUnspecified(parsed(address).host)) return;
  throw new CaucusError(
    "invalid_argument",
    `${who} can't reach ${address}, which means all interfaces; add ${flag} HOST:PORT with an address that they can reach`,
  );
}

/** Whether the host means "every interface", to which no other machine can connect. */
export function isUnspecified(host: string): boolean {
  return host === "0.0.0.0" || host === "::";
}
