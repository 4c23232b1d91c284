import { assert, type RoomCounts } from "@caucus/base";
import { Connections, hasRaft, type Server } from "@caucus/server";
import { Dispatcher } from "./calls/dispatcher.ts";
import { MemberView } from "./calls/member-view.ts";
import { OpenCalls } from "./calls/open-calls.ts";
import { declareEtcdSeries } from "./metrics/etcd-series.ts";
import { declareGrpcSeries } from "./metrics/grpc-series.ts";
import { type EtcdOptions, resolveEtcdConfig } from "./options.ts";
import { allMethods } from "./services/methods.ts";
import { answerProbe, type Page, PROBE_PATHS } from "./services/probes.ts";
import { Port } from "./transport/port.ts";

export interface EtcdServer {
  /** Call it for each address. Port 0 lets the system choose. Rejects with a CaucusError that names the address. */
  listen(host: string, port: number): Promise<{ readonly host: string; readonly port: number }>;
  readonly connections: { counts(): RoomCounts; setMax(max: number, newcomers?: number): void };
  /** Its health checks, which the health port serves too. */
  readonly probes?: {
    readonly paths: readonly string[];
    answer(path: string, query: URLSearchParams): Promise<Page>;
  };
  /** Ends all streams of the node, sends clients elsewhere, and lets calls in progress finish. */
  close(): Promise<void>;
}

/**
 * Serves the etcd v3 API of a member, on a port of its own.
 * @throws CaucusError `invalid_argument`
 */
export function createEtcdServer(server: Server, options: EtcdOptions = {}): EtcdServer {
  const config = resolveEtcdConfig(options);
  const { security, service } = server.config;
  assert(hasRaft(service), "only a member serves the etcd API");
  const member = new MemberView(service, server.waits.contact, config.cutOffMs);
  const parts = { server, member, config };
  const methods = allMethods(parts);
  for (const { access } of methods) {
    if (security !== undefined && access !== "public") server.refusals.expect(access);
  }
  const connections = new Connections(config.connectionsMax);
  const dispatcher = new Dispatcher(server, member, config, new OpenCalls(server, connections));
  const port = new Port({ ...parts, methods, connections, dispatcher });
  declareEtcdSeries(parts, dispatcher.counts, port.grpc);
  declareGrpcSeries(server, dispatcher.counts);
  let closed: Promise<void> | undefined;
  return {
    listen: (host, wanted) => port.listen({ host, port: wanted }),
    connections: port,
    probes: { paths: PROBE_PATHS, answer: (path, query) => answerProbe(parts, path, query) },
    close() {
      // GOAWAY comes first, so that clients do not resume their streams here.
      closed ??= port.close(config.closeGraceMs);
      server.endStreams();
      return closed;
    },
  };
}
