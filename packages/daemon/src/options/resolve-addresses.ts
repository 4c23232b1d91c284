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
 * own address.
 */
import { type Address, CaucusError, formatAddress, parseAddress } from "@caucus/base";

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
}

const DEFAULT_LISTEN = "127.0.0.1:10000";
const DEFAULT_API = "127.0.0.1:8080";
const DEFAULT_GOSSIP = "127.0.0.1:9000";

/** Pure. Throws CaucusError `invalid_argument` if others could not connect to an address. */
export function resolveAddresses(flags: AddressFlags): Addresses {
  const { dns, etcd } = flags;
  const own = { ...ownAddresses(flags), ...(dns === undefined ? {} : { dns }) };
  if (dns !== undefined && [own.api, own.rpc, own.gossip, etcd].includes(dns)) {
    throw new CaucusError(
      "invalid_argument",
      `--dns-addr needs a port of its own, but the node uses ${dns} already`,
    );
  }
  if (etcd === undefined) return own;
  if (etcd === own.api || etcd === own.rpc) {
    throw new CaucusError(
      "invalid_argument",
      `--etcd-addr needs a port of its own, but the node has ${etcd} for HTTP or for other nodes`,
    );
  }
  const { host } = parsed(flags.public === undefined ? etcd : own.publicApi);
  const publicEtcd = flags.publicEtcd ?? formatAddress({ host, port: portOf(etcd) });
  refuseUnspecified(publicEtcd, "clients", "--etcd-public-addr");
  return { ...own, etcd, publicEtcd };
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
  if (!isUnspecified(parsed(address))) return;
  throw new CaucusError(
    "invalid_argument",
    `${who} can't reach ${address}, which means all interfaces; add ${flag} HOST:PORT with an address that they can reach`,
  );
}

/** Whether the address means "every interface", to which no other machine can connect. */
function isUnspecified({ host }: Address): boolean {
  return host === "0.0.0.0" || host === "::";
}
