import type { AgentOption } from "@caucus/agent";
import { type Address, CaucusError, type Logger, parseAddress } from "@caucus/base";
import { guardWarnings } from "@caucus/cli-base/process";
import { SITE } from "@caucus/dashboard";
import type { DnsServer } from "@caucus/dns";
import type { EtcdOptions, EtcdServer } from "@caucus/etcd";
import { createHttpServer, type HttpServerOptions } from "@caucus/http";
import type { RunningNode } from "@caucus/node";
import { Server } from "@caucus/server";
import { type RegistryWithFiles, warningsOfFiles } from "./consul-directory.ts";
import { OpenFilesWatch } from "./open-files-watch.ts";
import type { DnsSettings } from "./options/dns-schema.ts";
import { type Addresses, listenersOf } from "./options/resolve-addresses.ts";
import { startDns } from "./start-dns.ts";

export interface HttpStart extends HttpServerOptions, AgentOption {
  readonly connectionsMax: number;
  readonly logger: Logger;
  readonly registry?: RegistryWithFiles | undefined;
  readonly addresses: Addresses;
  /** Undefined unless the node serves the etcd API too. */
  readonly etcd?: EtcdOptions | undefined;
  /** The same for DNS. */
  readonly dns?: DnsSettings | undefined;
  /** Undefined for a node without Raft. */
  readonly node: RunningNode | undefined;
  /** How many files this process may have open; undefined: no limit. */
  readonly filesMax: number | undefined;
}

/** Serves the clients of all protocols, with no more connections than the limit on open files allows. */
export async function startHttp(start: HttpStart): Promise<{ close(): Promise<void> }> {
  const { addresses, dns: ofDns, etcd: ofEtcd, filesMax, node, ...options } = start;
  const { connectionsMax: clientsMax, logger } = options;
  const address = addressOf("HTTP", addresses.api);
  const listeners = listenersOf(addresses);
  let files: OpenFilesWatch | undefined;
  const warnings = (): readonly string[] => [
    ...(options.warnings?.() ?? []),
    ...(files?.warnings() ?? []),
    ...guardWarnings(),
    ...warningsOfFiles(options.registry?.files?.()),
    ...(options.audit?.log.warnings() ?? []),
  ];
  const server = new Server(options);
  const etcd = ofEtcd && (await etcdOn(server, ofEtcd, options));
  const staleMsMax = (): number =>
    options.consul?.staleMsMax?.() || (options.registry?.files?.()?.staleMsMax ?? 0);
  const isOnlyPassing = (): boolean =>
    ofDns?.isOnlyPassing?.() || (options.registry?.files?.()?.isOnlyPassing ?? false);
  const consul = { ...options.consul, staleMsMax };
  const http = await createHttpServer(
    { ...options, consul, warnings, dashboard: SITE, etcdProbes: etcd?.probes },
    server,
  );
  if (filesMax !== undefined) {
    files = new OpenFilesWatch({ filesMax, clientsMax, http, etcd, node, logger });
    await files.look();
  }
  let dns: DnsServer | undefined;
  const close = async (): Promise<void> => {
    files?.stop();
    await dns?.close();
    // Closing HTTP stops a node that shares its port, and the last calls of etcd need the node.
    if (etcd !== undefined) await etcd.close();
    await http.close();
  };
  await http.listen(address.host, address.port);
  try {
    for (const more of addresses.moreApi ?? []) await http.listenAlso(addressOf("HTTP", more));
    if (ofDns !== undefined) {
      const { datacenter } = options.consul ?? {};
      const all = listeners.dns.map((one) => addressOf("DNS", one));
      dns = await startDns(server, all, { datacenter, ...ofDns, isOnlyPassing });
    }
    for (const one of listeners.etcd) {
      const { host, port } = addressOf("etcd", one);
      await etcd?.listen(host, port);
    }
  } catch (thrown) {
    await close();
    throw thrown;
  }
  return { close };
}

/** Only a node that serves this API takes the time to load it. */
async function etcdOn(
  server: Server,
  own: EtcdOptions,
  http: HttpServerOptions,
): Promise<EtcdServer> {
  const { createEtcdServer } = await import("@caucus/etcd");
  const { closeGraceMs, connectionsMax, forwardWrites, rateLimit } = http;
  return createEtcdServer(server, {
    ...own,
    closeGraceMs,
    connectionsMax,
    forwardWrites,
    rateLimit,
  });
}

function addressOf(protocol: string, text: string): Address {
  const address = parseAddress(text);
  if (address !== undefined) return address;
  throw new CaucusError(
    "invalid_argument",
    `the ${protocol} address must be host:port, not ${text}`,
  );
}
