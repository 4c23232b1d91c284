/**
 * The real API adapters on simulated members, whose messages all take the same time. Clients reach the
 * adapters over loopback, and virtual time stands still while any of their bytes are on the way. So a
 * call takes exactly as long as its messages between members, however slow this machine is.
 */
import assert from "node:assert/strict";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import { Agent, type IncomingMessage, request } from "node:http";
import { connect, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { setImmediate } from "node:timers/promises";
import { connect as connectTls } from "node:tls";
import { steadyTime } from "@caucus/base/testing";
import { createEtcdServer } from "@caucus/etcd";
import { createHttpServer } from "@caucus/http";
import { KNOWN_STATE_LEVEL } from "@caucus/kv";
import { type Command, createAgentService, type GossipService } from "@caucus/node";
import { authorityBundle, createSecret, createToken, NodeSecurity } from "@caucus/security";
import { Server } from "@caucus/server";
import { createWorld } from "../src/nodes/create-world.ts";
import type { NodesCluster } from "../src/nodes/node-machine.ts";
import type { NodeProcess } from "../src/nodes/node-process.ts";
import { drawNodesOptions, type NodesSwarmOptions } from "../src/nodes/nodes-options.ts";
import { asRoot } from "../src/nodes/token-life.ts";

export const ONE_WAY_MS = 20;
const DIALECTS = ["consul"] as const;
const HOST = "127.0.0.1";
/** For a watch, a put, and the put before it. */
const ETCD_CONNECTIONS = 3;
const WAIT_MS_MAX = 20_000;

export interface Layout {
  readonly voters: number;
  readonly hasLearner?: boolean;
  readonly hasSecret?: boolean;
}

/** Where a client calls, and with which token. */
export interface Door {
  readonly httpPort: number;
  /** An agent has none. */
  readonly etcdPort?: number;
  readonly client: Agent;
  readonly token?: string;
}

/** Keeps its connections, so that there are few to follow. */
function clientFor(ca?: string): Agent {
  const createConnection = ({ port }: { port: number }): Socket => {
    // `Loopback` compares the bytes of TCP sockets, and one of `tls.connect` would count plain text.
    const socket = connect({ host: HOST, port, noDelay: true });
    return ca === undefined
      ? socket
      : connectTls({ socket, ca, checkServerIdentity: () => undefined });
  };
  return Object.assign(new Agent({ keepAlive: true }), { createConnection });
}

/** `line` is a method and a path. Resolves once the head of the response has arrived. */
export async function open(door: Door, line: string, json?: unknown): Promise<IncomingMessage> {
  const [method, path = ""] = line.split(" ");
  const { client, token } = door;
  const port = path.startsWith("/v3/") ? door.etcdPort : door.httpPort;
  const sent = request({ host: HOST, port, method, path, agent: client });
  if (token !== undefined) sent.setHeader("authorization", `Bearer ${token}`);
  if (json !== undefined) sent.setHeader("content-type", "application/json");
  sent.on("error", () => {}).end(JSON.stringify(json));
  const [response] = await once(sent, "response");
  return response as IncomingMessage;
}

/** Resolves with the body of the response, which must have this status. */
export async function ask(door: Door, line: string, json?: unknown, status = 200): Promise<string> {
  const response = await open(door, line, json);
  const body = await text(response);
  assert.equal(response.statusCode, status, `${line}: ${body}`);
  return body;
}

export class ServedCluster implements AsyncDisposable {
  readonly #layout: Layout;
  readonly #world: NodesCluster;
  readonly #loopback = new Loopback();
  readonly #time = steadyTime();
  readonly #servers: { close(): Promise<void> }[] = [];
  readonly #ring = [createSecret()] as const;

  constructor(layout: Layout) {
    this.#world = createWorld(optionsOf(layout), undefined);
    this.#layout = layout;
  }

  get nowMs(): number {
    return this.#world.scheduler.nowMs;
  }

  /** In the order of the layout. The first one founds the cluster, and so leads it. */
  get members(): readonly NodeProcess[] {
    return this.#world.machines.flatMap(({ process }) => process ?? []);
  }

  /** Resolves when each member has its role. */
  async start(): Promise<void> {
    const { voters } = this.#layout;
    for (const machine of this.#world.machines) {
      machine.stateLevel = KNOWN_STATE_LEVEL;
      machine.start();
    }
    const isReady = ({ member: { service } }: NodeProcess): boolean => {
      const { configuration, stateLevel } = service.status();
      const isWhole = configuration.voters.length === voters && stateLevel === KNOWN_STATE_LEVEL;
      return isWhole && service.readiness().isReady;
    };
    while (!this.members.every(isReady)) {
      assert.ok(this.nowMs < WAIT_MS_MAX, "the cluster has not formed");
      await this.pass(100);
    }
    await this.pass(500);
    assert.equal(this.members[0]?.status.role, "leader");
  }

  /** Mounts all three APIs on a member. */
  async serve({ member: { access, service, slices } }: NodeProcess): Promise<Door> {
    const ring = this.#ring;
    const { isSecured } = this.#world.options;
    const security = isSecured ? await NodeSecurity.create({ ring, mode: "required" }) : undefined;
    const options = { access, security, service, slices, closeGraceMs: 1 };
    const server = new Server(options);
    const etcd = createEtcdServer(server, { closeGraceMs: 1 });
    const http = await createHttpServer({ ...options, dialects: DIALECTS }, server);
    this.#servers.push(etcd, http);
    const door = {
      httpPort: (await http.listen(HOST, 0)).port,
      etcdPort: (await etcd.listen(HOST, 0)).port,
      client: clientFor(isSecured ? await authorityBundle(ring) : undefined),
    };
    // Handshakes of TLS take turns by the real clock, so none may happen while a call is timed.
    const lines = ["GET /livez", ...Array(ETCD_CONNECTIONS).fill("POST /v3/auth/status")];
    if (isSecured) await this.until(Promise.all(lines.map((line) => ask(door, line))));
    return door;
  }

  /** Starts an agent whose gossip shows only the member behind this door. */
  async serveAgent({ httpPort }: Door): Promise<Door> {
    const cluster = this.members[0]?.identity.cluster;
    const apiAddress = `${HOST}:${httpPort}`;
    const id = { node_id: "member", generation_id: 1n, gossip_advertise_addr: apiAddress };
    const shown = { id, apiAddress, cluster, label: 2, isLive: true, state: "live" };
    const gossip = {
      members: () => [shown],
      seedCluster: () => ({ kind: "open", cluster: undefined }),
      warnings: () => [],
    } as unknown as GossipService;
    const service = createAgentService({ apiAddress: `${HOST}:1`, version: "0.0.0", gossip });
    const http = await createHttpServer({ service, gossip, closeGraceMs: 1, dialects: DIALECTS });
    this.#servers.unshift(http);
    return { httpPort: (await http.listen(HOST, 0)).port, client: clientFor() };
  }

  /** Writes at the leader, as a client that may do everything. */
  async write(command: Command): Promise<void> {
    const [leader] = this.members;
    assert.ok(leader && (await this.until(asRoot(leader, command))), `${command.kind} has failed`);
  }

  /** Returns the text of the token. */
  async addToken(
    role: string,
    token: ReturnType<typeof createToken> = createToken(),
  ): Promise<string> {
    const { hash, id, text } = token;
    const times = { createdAtMs: 0, expiresAtMs: 0, usedAtMs: 0 };
    await this.write({
      kind: "put-auth-record",
      record: {
        kind: "token",
        name: id,
        label: id,
        hash,
        roles: [role],
        isInvitation: false,
        ...times,
      },
    });
    return text;
  }

  /** Lets virtual time pass until the promise is settled. */
  async until<Result>(promise: Promise<Result>): Promise<Result> {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => {
      isSettled = true;
    });
    await this.#runUntil(() => isSettled);
    return promise;
  }

  pass(ms: number): Promise<void> {
    let isOver = false;
    this.#world.scheduler.after(ms, () => {
      isOver = true;
    });
    return this.#runUntil(() => isOver);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    using _time = this.#time;
    this.#loopback.close();
    for (const server of this.#servers) await server.close();
    for (const machine of this.#world.machines) machine.crash();
  }

  async #runUntil(isDone: () => boolean): Promise<void> {
    const { scheduler, suite, touched } = this.#world;
    for (const endMs = this.nowMs + WAIT_MS_MAX; this.nowMs < endMs; scheduler.step()) {
      await this.#loopback.rest();
      for (const member of touched) member.settle();
      touched.clear();
      // The adapters call their members outside the simulator's events.
      for (const member of this.members) member.rpc?.flush();
      assert.equal(suite.violation?.message, undefined);
      if (isDone()) return;
    }
    assert.fail(`still waiting after ${WAIT_MS_MAX} virtual ms`);
  }
}

interface Connection {
  readonly client: Socket;
  accepted?: Socket;
}

/** Follows both ends of each connection in this process, to tell when the kernel holds no bytes. */
class Loopback {
  readonly #connections: Connection[] = [];
  readonly #channels = Object.entries({
    "net.client.socket": (client: Socket): void => void this.#connections.push({ client }),
    "net.server.socket": (accepted: Socket): void => {
      const isOwn = ({ client }: Connection): boolean =>
        !client.destroyed && client.localPort === accepted.remotePort;
      const connection = this.#connections.findLast((each) => !each.accepted && isOwn(each));
      if (connection !== undefined) connection.accepted = accepted;
    },
  }).map(([name, note]) => ({
    name,
    listener: (message: unknown) => note((message as { socket: Socket }).socket),
  }));

  constructor() {
    for (const { listener, name } of this.#channels) subscribe(name, listener);
  }

  /** Takes a turn of the event loop, and more while bytes are on the way or work waits for a turn. */
  async rest(): Promise<void> {
    const endMs = performance.now() + WAIT_MS_MAX;
    do {
      await setImmediate();
      assert.ok(performance.now() < endMs, "the process does not come to rest");
    } while (
      this.#connections.some(isBusy) ||
      process.getActiveResourcesInfo().includes("Immediate")
    );
  }

  close(): void {
    for (const { listener, name } of this.#channels) unsubscribe(name, listener);
    for (const { client } of this.#connections) client.destroy();
  }
}

function isBusy({ accepted, client }: Connection): boolean {
  if (client.destroyed || accepted?.destroyed) return false;
  if (client.connecting || accepted === undefined) return true;
  return client.bytesWritten !== accepted.bytesRead || accepted.bytesWritten !== client.bytesRead;
}

function optionsOf({ hasLearner, hasSecret = false, voters }: Layout): NodesSwarmOptions {
  const drawn = drawNodesOptions(1);
  const rates = { lossRate: 0, duplicateRate: 0, reorderRate: 0, longDelayRate: 0 };
  return {
    ...drawn,
    founding: "bootstrap",
    plans: Array.from({ length: voters + (hasLearner ? 1 : 0) }, (_, at) => ({
      label: at + 1,
      host: at + 1,
      join: at === 0 ? [] : [1],
      bootstrap: at === 0,
      bootstrapExpect: undefined,
      gossipSeeds: [],
      standby: at === voters,
      startMs: 0,
    })),
    raft: { electionTimeoutMs: 2_000, heartbeatIntervalMs: 500 },
    raftDriver: { tickMs: 100 },
    settleMs: 500,
    gossips: false,
    isSecured: hasSecret,
    network: { ...rates, delayMsMin: ONE_WAY_MS, delayMsMax: ONE_WAY_MS, ordered: true },
    disk: { ...drawn.disk, syncMsMin: 0.1, syncMsMax: 0.2, failureRate: 0 },
    oldBuilds: 0,
    snapshotBreakRate: 0,
  };
}
