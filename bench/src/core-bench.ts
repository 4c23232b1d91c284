/**
 * The core alone: three members in one process, with memory storage and messages passed through the
 * event loop. Each client has one put in flight. This measures the consensus code and its codecs,
 * with the kv state machine or with one that does nothing, but no disk and no sockets.
 */
import { randomBytes } from "node:crypto";
import { performance } from "node:perf_hooks";
import { setTimeout as sleep } from "node:timers/promises";
import { assert, createSeededRng } from "@caucus/base";
import { encodeEnvelope } from "@caucus/kv";
import { KvStateMachine } from "@caucus/node/state-machine";
import {
  type Configuration,
  createInitialBatch,
  EMPTY_CONFIGURATION,
  INITIAL_LOG_STATE,
  type LogBatch,
  type LogStore,
  type Message,
  type PeerTransport,
  RAFT_DEFAULTS,
  RAFT_DRIVER_DEFAULTS,
  RaftDriver,
} from "@caucus/raft";
import { MemoryStateMachine } from "@caucus/raft/memory";
import { openMemoryStorage } from "@caucus/storage";
import type { BenchRow } from "./bench-row.ts";

const VALUE = randomBytes(100);

/**
 * Three saturated members share one thread. A longer election timeout keeps the leader from looking
 * dead.
 */
const RAFT_CONFIG = { ...RAFT_DEFAULTS, electionTimeoutMs: 3000 };

class EventLoopNetwork {
  readonly drivers: Map<string, RaftDriver> = new Map();
  readonly #queues = new Map<string, Message[]>();

  transport(): PeerTransport {
    return {
      send: (message) => this.#send(message),
      sendSnapshot: (_header, source, done) => {
        source.close();
        setImmediate(() => done("failed"));
      },
    };
  }

  /** Messages sent to the same member in one turn arrive together, as they would in one frame. */
  #send(message: Message): void {
    const queue = this.#queues.get(message.to);
    if (queue !== undefined) {
      queue.push(message);
      return;
    }
    this.#queues.set(message.to, [message]);
    setImmediate(() => {
      const messages = this.#queues.get(message.to) ?? [];
      this.#queues.delete(message.to);
      this.drivers.get(message.to)?.receive(messages);
    });
  }
}

export type CoreMachine = "kv" | "no-op";

const createNoOp = (): MemoryStateMachine<undefined, undefined> =>
  new MemoryStateMachine({
    initial: undefined,
    apply: () => ({ state: undefined, result: undefined }),
    encode: () => new Uint8Array(),
    decode: () => undefined,
  });

/** Measures puts per second for each number of clients, for `durationMs` each. */
export async function benchCore(
  machine: CoreMachine,
  clientCounts: readonly number[],
  durationMs: number,
): Promise<readonly BenchRow[]> {
  const network = new EventLoopNetwork();
  const drivers = await startMembers(network, machine);
  const ticker = setInterval(() => {
    for (const driver of drivers) driver.tick();
  }, RAFT_DRIVER_DEFAULTS.tickMs);
  const leader = await waitForLeader(drivers);
  const rows: BenchRow[] = [];
  for (const clients of clientCounts) {
    await runClients(leader, clients, durationMs / 4);
    const done = await runClients(leader, clients, durationMs);
    rows.push({
      system: `caucus core, in process, ${machine} state machine`,
      sync: "memory",
      operation: "put",
      clients,
      perSecond: done / (durationMs / 1000),
    });
  }
  clearInterval(ticker);
  for (const driver of drivers) driver.stop();
  return rows;
}

async function startMembers(
  network: EventLoopNetwork,
  machine: CoreMachine,
): Promise<RaftDriver[]> {
  const opened = [1, 2, 3].map((label) => openMemoryStorage({ label }));
  const members = opened.map(({ identity }, position) => ({
    key: identity.current.memberKey,
    label: position + 1,
    rpcAddress: "in-process",
    apiAddress: "in-process",
  }));
  const voters = members.map((member) => member.key);
  const configuration: Configuration = { ...EMPTY_CONFIGURATION, voters, members };
  const drivers: RaftDriver[] = [];
  for (const [position, { logStore, stateStore }] of opened.entries()) {
    const isCreator = position === 0;
    if (isCreator) await written(logStore, createInitialBatch(configuration));
    const self = voters[position] as string;
    const driver = new RaftDriver({
      canShareBytes: true,
      self,
      cluster: "0".repeat(32),
      startCounter: 1,
      raftConfig: RAFT_CONFIG,
      driverConfig: RAFT_DRIVER_DEFAULTS,
      logStore,
      logState: isCreator ? INITIAL_LOG_STATE : logStore.opened,
      stateMachine: machine === "kv" ? new KvStateMachine(stateStore) : createNoOp(),
      transport: network.transport(),
      rng: createSeededRng(position),
      schedule: (turn) => void setImmediate(turn),
      nowMs: () => performance.now(),
    });
    network.drivers.set(self, driver);
    drivers.push(driver);
  }
  return drivers;
}

function written(logStore: LogStore, batch: LogBatch): Promise<void> {
  return new Promise((resolve, reject) => {
    logStore.write(batch, (error) => (error === undefined ? resolve() : reject(error)));
  });
}

async function waitForLeader(drivers: readonly RaftDriver[]): Promise<RaftDriver> {
  const deadlineMs = performance.now() + 10_000;
  for (;;) {
    const leader = drivers.find((driver) => driver.view().hasCommittedInTerm);
    if (leader !== undefined) return leader;
    assert(performance.now() < deadlineMs, "no leader within 10 s");
    await sleep(20);
  }
}

/** Runs clients that propose again as soon as they get an answer. Returns the number of answers. */
function runClients(leader: RaftDriver, clients: number, durationMs: number): Promise<number> {
  const endMs = performance.now() + durationMs;
  let done = 0;
  let running = clients;
  return new Promise((resolve, reject) => {
    const next = (client: number): void => {
      if (performance.now() >= endMs) {
        running--;
        if (running === 0) resolve(done);
        return;
      }
      const key = Buffer.from(`key-${(client * 31 + done) % 1000}`);
      const data = encodeEnvelope({
        session: undefined,
        leaderTimeMs: Date.now(),
        command: { kind: "put", key, value: VALUE },
      });
      leader.propose(data, endMs + 10_000, (outcome) => {
        if (outcome.kind !== "applied") {
          reject(new Error(`put ended as ${outcome.kind}`));
          return;
        }
        done++;
        next(client);
      });
    };
    for (let client = 0; client < clients; client++) next(client);
  });
}
