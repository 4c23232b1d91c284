import { ApiDriver, SocketDriver } from "./drivers/api-driver.ts";
import { ClientDriver } from "./drivers/client-driver.ts";
import { CaucusCommand, ConsulCommand, EtcdCommand } from "./drivers/command-drivers.ts";
import { ConsulDriver } from "./drivers/consul-driver.ts";
import { DnsDriver } from "./drivers/dns-driver.ts";
import type { DriverClass } from "./drivers/driver.ts";
import { GatewayDriver } from "./drivers/gateway-driver.ts";
import { GrpcDriver } from "./drivers/grpc-driver.ts";

export interface Way {
  readonly name: string;
  readonly Driver: DriverClass;
  readonly hasAgent?: boolean;
  readonly isCommand?: boolean;
}

export interface Peer extends Way {
  readonly system: "etcd" | "consul";
}

export interface Interface extends Way {
  /** A row is compared with the first of these that can do its work. */
  readonly peers: readonly Peer[];
}

const GRPC: Peer = { system: "etcd", name: "grpc", Driver: GrpcDriver };
const GATEWAY: Peer = { system: "etcd", name: "gateway", Driver: GatewayDriver };
const ETCDCTL: Peer = { system: "etcd", name: "command", Driver: EtcdCommand, isCommand: true };
const CONSUL: Peer = { system: "consul", name: "http", Driver: ConsulDriver };
const DNS: Peer = { system: "consul", name: "dns", Driver: DnsDriver };
const COMMAND: Peer = { system: "consul", name: "command", Driver: ConsulCommand, isCommand: true };

/** Our agents serve all of these, but not etcd's API. */
const RELAYED: readonly Interface[] = [
  { name: "consul", Driver: ConsulDriver, peers: [CONSUL] },
  { name: "api", Driver: ApiDriver, peers: [GRPC, CONSUL] },
  { name: "websocket", Driver: SocketDriver, peers: [GRPC] },
  { name: "client", Driver: ClientDriver, peers: [GRPC, CONSUL] },
  { name: "command", Driver: CaucusCommand, isCommand: true, peers: [ETCDCTL, COMMAND] },
  { name: "dns", Driver: DnsDriver, peers: [DNS] },
];

export const INTERFACES: readonly Interface[] = [
  { name: "grpc", Driver: GrpcDriver, peers: [GRPC] },
  { name: "gateway", Driver: GatewayDriver, peers: [GATEWAY] },
  ...RELAYED,
  // Consul's agent is the closer peer, since etcd has none.
  ...RELAYED.map(({ peers, ...way }) => ({
    ...throughAgent(way),
    peers: [
      ...peers.filter(({ system }) => system === "consul").map(throughAgent),
      ...peers.filter(({ system }) => system === "etcd"),
    ],
  })),
];

function throughAgent<Direct extends Way>(way: Direct): Direct {
  return { ...way, name: `${way.name}-agent`, hasAgent: true };
}
