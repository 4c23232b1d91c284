/** Whole members in this process, with memory storage and the etcd API on a port of loopback. */

import assert from "node:assert/strict";
import { silentLogger } from "@caucus/base";
import { eventually, freePorts, steadyTime } from "@caucus/base/testing";
import { KNOWN_STATE_LEVEL, type NodeOptions, type RunningNode, startNode } from "@caucus/node";
import { Server, type ServerOptions } from "@caucus/server";
import { createEtcdServer, type EtcdOptions, type EtcdServer } from "../src/index.ts";
import { type ClientOptions, connect, type EtcdClient, type Transport } from "./client.ts";

export interface MemberOptions {
  readonly node?: Partial<NodeOptions>;
  readonly server?: (node: RunningNode) => Partial<ServerOptions>;
  readonly etcd?: EtcdOptions;
}

export interface Member extends AsyncDisposable {
  readonly node: RunningNode;
  readonly server: Server;
  readonly etcd: EtcdServer;
  readonly port: number;
  /** The client ends with the member. */
  connect(transport?: Transport, options?: ClientOptions): EtcdClient;
  /** The value of a series, with its labels. */
  metric(series: string): Promise<number>;
  /** Waits until no call or watch is open, and no memory is held for a client. */
  isIdle(): Promise<void>;
}

export async function startMember(options: MemberOptions = {}): Promise<Member> {
  const [member] = await startMembers(1, options);
  return member as Member;
}

/** Resolves when all are ready, and voters. Time is steady until they are disposed of. */
export async function startMembers(count: number, options: MemberOptions = {}): Promise<Member[]> {
  const join = (await freePorts(count)).map((port) => `127.0.0.1:${port}`);
  const members = await Promise.all(
    join.map((address, place) =>
      launchSteadily(options, {
        ...{ label: place + 1, rpcListenAddress: address, apiAddress: address, storage: "memory" },
        ...(count === 1 ? { bootstrap: true } : { join }),
        ...options.node,
      }),
    ),
  );
  await eventually("the members are ready", () =>
    members.every(({ node: { service } }) => {
      const { configuration, stateLevel } = service.status();
      const isWhole = configuration.voters.length === count && stateLevel === KNOWN_STATE_LEVEL;
      return isWhole && service.readiness().isReady;
    }),
  );
  return members;
}

async function launchSteadily(options: MemberOptions, ofNode: NodeOptions): Promise<Member> {
  const time = steadyTime();
  const member = await launch(options, ofNode).catch((error: unknown) => {
    time[Symbol.dispose]();
    throw error;
  });
  return {
    ...member,
    async [Symbol.asyncDispose]() {
      using _time = time;
      await member[Symbol.asyncDispose]();
    },
  };
}

export async function launch(options: MemberOptions, ofNode: NodeOptions): Promise<Member> {
  const node = await startNode(ofNode);
  const { access, backups, gossip, metrics, service, slices } = node;
  const errors: unknown[] = [];
  const server = new Server({
    ...{ access, backups, gossip, metrics, service, slices, security: ofNode.security },
    logger: { ...silentLogger, error: (...line) => void errors.push(line) },
    ...options.server?.(node),
  });
  const etcd = createEtcdServer(server, options.etcd);
  const { port } = await etcd.listen("127.0.0.1", 0);
  const clients: EtcdClient[] = [];
  const metric = async (series: string): Promise<number> => {
    const lines = (await server.metrics.text()).split("\n");
    return Number(lines.find((line) => line.startsWith(`${series} `))?.slice(series.length));
  };
  return {
    ...{ node, server, etcd, port, metric },
    connect(transport = "grpc", ofClient = {}) {
      clients.push(connect(transport, port, ofClient));
      return clients.at(-1) as EtcdClient;
    },
    async isIdle() {
      const { responses, events, records, requests, slots, spare, views } = server.budgets.user;
      await eventually("the member holds nothing for clients", async () => {
        assert.deepEqual([records.bytes, views.bytes, slots.bytes, spare.bytes], [0, 0, 0, 0]);
        const held = [responses.bytes, events.bytes, requests.bytes, metrics.counts().watches.open];
        assert.deepEqual([...held, await metric("caucus_etcd_calls_open")], [0, 0, 0, 0, 0]);
      });
    },
    async [Symbol.asyncDispose]() {
      for (const client of clients) client.close();
      await etcd.close();
      await node.stop();
      assert.deepEqual(errors, [], "the member has logged errors");
    },
  };
}
