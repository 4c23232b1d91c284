/**
 * Clients that create Consul's sessions and contend for a few keys with them, through any node. They
 * renew a session for a while, and then destroy it, abandon it, or fail something that it depends on.
 */
import { CaucusError, encodeUtf8 } from "@caucus/base";
import {
  type Command,
  getRecord,
  leaseOfSession,
  NODE_ALIVE_CHECK,
  readAppliedPosition,
  readLease,
  readStateLevel,
  STATE_LEVEL,
} from "@caucus/kv";
import type { WriteResult } from "@caucus/node";
import type { ClusterId, LogIndex } from "@caucus/raft";
import type { Dice } from "../kernel/dice.ts";
import {
  ConsulSessionsChecker,
  type KnownSession,
  NODE_EXISTS,
} from "./checkers/consul-sessions.ts";
import type { NodesCluster } from "./node-machine.ts";
import type { NodeProcess } from "./node-process.ts";
import {
  commandsToRegister,
  failuresOf,
  isHealthy,
  NODE_CHECK,
  SERVICE_CHECK,
} from "./session-host.ts";

/** Sessions take events from the other clients and the nemesis, so only this share of runs has them. */
const RUNS_RATE = 0.4;
const HOLDERS = 3;
const KEYS = ["held/a", "held/b"];
const TTLS_MS = [1_000, 2_000, 10_000];
const LOCK_DELAYS_MS = [0, 500, 2_000];
const TIMEOUT_MS = 1_000;
/** The mean pause between two calls of a client. */
const PAUSE_MS = 300;
/** For how long a leader puts off applying the end of a session. */
const APPLY_DELAY_MS = 300;
/** What a client does next; the more often listed, the more likely. */
const ACTIONS = [
  ...Array.from({ length: 6 }, () => ["acquire", "renew"] as const).flat(),
  "release",
  "destroy",
  "abandon",
  "fail",
] as const;

/** The sessions of one cluster. */
interface Scene {
  readonly cluster: ClusterId;
  readonly checker: ConsulSessionsChecker;
  /** The node on which sessions are created. After one failure, another takes its place. */
  host: string | undefined;
}

export class SessionHolders {
  readonly #world: NodesCluster;
  readonly #dice: Dice;
  readonly #scenes = new Map<ClusterId | undefined, Scene>();
  readonly #judged = new WeakMap<NodeProcess, LogIndex>();
  #hosts = 0;
  #isOver = false;

  constructor(world: NodesCluster, dice: Dice) {
    this.#world = world;
    this.#dice = dice;
  }

  run(): void {
    if (!this.#dice.chance(RUNS_RATE)) return;
    for (let holder = 1; holder <= HOLDERS; holder++) void this.#work();
  }

  end(): void {
    this.#isOver = true;
  }

  /** N81: names a session that has not ended yet; undefined if all have. */
  left(): string | undefined {
    for (const { process } of this.#world.machines) {
      if (process?.status.role !== "leader") continue;
      const { sessions } = this.#scenes.get(process.identity.cluster)?.checker ?? {};
      const found = sessions?.find(({ id }) => isOn(process, id));
      if (found !== undefined) return `session ${found.id} has not ended`;
    }
    return undefined;
  }

  /** Shows the checker each state that has changed. Call this after every event. */
  look(): void {
    for (const { process } of this.#scenes.size === 0 ? [] : this.#world.machines) {
      if (process === undefined || this.#judged.get(process) === process.status.appliedIndex)
        continue;
      this.#judged.set(process, process.status.appliedIndex);
      const state = process.stateImage;
      const keys = KEYS.flatMap((key) => {
        const { consul, createRevision } = getRecord(state, encodeUtf8(key)) ?? {};
        const holder = consul?.holder ?? "";
        return createRevision === undefined ? [] : [[key, { holder, createRevision }] as const];
      });
      this.#scenes.get(process.identity.cluster)?.checker.applied(
        {
          index: readAppliedPosition(state).index,
          keys: new Map(keys),
          has: (id) => isOn(process, id),
          isHealthy: (node, dependency) => isHealthy(state, node, dependency),
        },
        this.#world.scheduler.nowMs,
      );
    }
  }

  async #work(): Promise<void> {
    while (await this.#pause()) {
      const process = this.#anyProcess(undefined);
      const cluster = process?.identity.cluster;
      if (process === undefined || cluster === undefined) continue;
      if (readStateLevel(process.stateImage) < STATE_LEVEL.consul) continue;
      const scene = this.#sceneOf(cluster);
      if (scene.host === undefined) await this.#register(scene, process);
      const ttlMs = this.#dice.pick(TTLS_MS);
      const session = await this.#create(scene, process, ttlMs);
      if (session !== undefined) await this.#use(scene, session, ttlMs);
    }
  }

  #sceneOf(cluster: ClusterId): Scene {
    const { suite } = this.#world;
    const scene = this.#scenes.get(cluster) ?? {
      cluster,
      checker: new ConsulSessionsChecker((property, message) => suite.report(property, message)),
      host: undefined,
    };
    this.#scenes.set(cluster, scene);
    return scene;
  }

  async #register(scene: Scene, process: NodeProcess): Promise<void> {
    const host = `host-${++this.#hosts}`;
    for (const command of commandsToRegister(host)) {
      if ((await write(process, command)) === undefined) return;
    }
    scene.host ??= host;
  }

  async #create(
    { checker, host: node }: Scene,
    process: NodeProcess,
    ttlMs: number,
  ): Promise<KnownSession | undefined> {
    if (node === undefined) return undefined;
    const dice = this.#dice;
    const id = dice.hexId().replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
    const nodeChecks = [NODE_ALIVE_CHECK, NODE_CHECK].filter(() => dice.chance(0.5));
    const serviceChecks = dice.chance(0.5) ? [SERVICE_CHECK] : [];
    const behavior = dice.pick(["release", "delete"] as const);
    const known: KnownSession = {
      id,
      node,
      dependencies: [NODE_EXISTS, ...nodeChecks, ...serviceChecks],
      deletesKeys: behavior === "delete",
      lockDelayMs: dice.pick(LOCK_DELAYS_MS),
      index: Number.POSITIVE_INFINITY,
      livesUntilMs: 0,
      doomedMs: Number.POSITIVE_INFINITY,
      endedMs: Number.POSITIVE_INFINITY,
      released: new Set(),
    };
    checker.sessions.push(known);
    const lockDelayNs = BigInt(known.lockDelayMs * 1e6);
    const session = {
      id,
      name: "",
      node,
      nodeChecks,
      serviceChecks,
      behavior,
      lockDelayNs,
      ttl: "",
    };
    const sentMs = this.#world.scheduler.nowMs;
    const answer = await write(process, { kind: "create-consul-session", session, ttlMs });
    if (answer === undefined) return undefined;
    known.index = answer.index;
    checker.promised(known, sentMs + ttlMs);
    this.#world.counters.add("session created");
    return known;
  }

  async #use(scene: Scene, session: KnownSession, ttlMs: number): Promise<void> {
    const { counters, scheduler } = this.#world;
    while ((await this.#pause()) && session.endedMs > scheduler.nowMs) {
      const process = this.#anyProcess(scene.cluster);
      if (process === undefined) return;
      const action = this.#dice.pick(ACTIONS);
      if (action === "abandon") return counters.add("session abandoned");
      if (action === "destroy" || action === "fail") this.#renewBehindEnd(scene, session, ttlMs);
      if (action === "renew") await this.#renew(scene, process, session, ttlMs);
      else if (action === "fail") await this.#failHost(scene, process);
      else if (action !== "destroy") await this.#contend(scene, process, session, action);
      else {
        session.doomedMs = Math.min(session.doomedMs, scheduler.nowMs);
        const answer = await write(process, { kind: "destroy-consul-session", id: session.id });
        if (answer !== undefined) counters.add("session destroyed");
      }
    }
  }

  /** Renews at a leader that has not applied the session's end yet, while its followers may have. */
  #renewBehindEnd(scene: Scene, session: KnownSession, ttlMs: number): void {
    const { machines, scheduler } = this.#world;
    for (const { process } of machines) {
      if (process?.status.role !== "leader" || process.identity.cluster !== scene.cluster) continue;
      process.appliesFromMs = scheduler.nowMs + APPLY_DELAY_MS;
      scheduler.after(APPLY_DELAY_MS / 2, () => void this.#renew(scene, process, session, ttlMs));
    }
  }

  async #renew(
    { checker }: Scene,
    process: NodeProcess,
    session: KnownSession,
    ttlMs: number,
  ): Promise<void> {
    const { counters, scheduler } = this.#world;
    const [lease, sentMs] = [leaseOfSession(session.id), scheduler.nowMs];
    try {
      await process.call(TIMEOUT_MS, (service) =>
        service.renewLease(lease, { timeoutMs: TIMEOUT_MS }),
      );
      checker.promised(session, sentMs + ttlMs);
      if (session.endedMs < sentMs)
        this.#world.suite.report("N85: No Ended Session Is Renewed", `${session.id} was renewed`);
      counters.add("session renewed");
    } catch (thrown) {
      const isGone = thrown instanceof CaucusError && thrown.reason === "unknown_lease";
      if (isGone) checker.ended(session, scheduler.nowMs);
    }
  }

  async #contend(
    { checker }: Scene,
    process: NodeProcess,
    session: KnownSession,
    action: "acquire" | "release",
  ): Promise<void> {
    const { counters, scheduler } = this.#world;
    const key = this.#dice.pick(KEYS);
    if (action === "release") session.released.add(key);
    else if (session.released.has(key)) return;
    const verb = action === "acquire" ? "lock" : "unlock";
    const [bytes, value] = [encodeUtf8(key), encodeUtf8(session.id)];
    const operation = {
      verb,
      key: bytes,
      value,
      flags: 0n,
      index: 0,
      session: session.id,
    } as const;
    const { index = 0, result } =
      (await write(process, { kind: "consul-txn", operations: [operation] })) ?? {};
    if (result?.kind !== "consul-txn") return;
    const failure = result.outcomes[0]?.failure;
    if (failure === "lock-delay") counters.add("key in a lock delay");
    if (failure === "other-holder" && verb === "lock") counters.add("key held by another");
    if (failure !== undefined) return;
    counters.add(verb === "lock" ? "key acquired" : "key released");
    if (verb === "unlock") return;
    checker.acquired({
      session,
      key,
      index,
      revision: result.revision,
      answeredMs: scheduler.nowMs,
    });
  }

  async #failHost(scene: Scene, process: NodeProcess): Promise<void> {
    const { checker, host } = scene;
    if (host === undefined) return;
    scene.host = undefined;
    const { command, dependency } = this.#dice.pick(failuresOf(host, process.stateImage));
    for (const session of checker.sessions) {
      if (session.node !== host || !session.dependencies.includes(dependency)) continue;
      session.doomedMs = Math.min(session.doomedMs, this.#world.scheduler.nowMs);
    }
    if ((await write(process, command)) !== undefined)
      this.#world.counters.add("host of sessions failed");
  }

  /** Resolves with whether the client goes on. */
  #pause(): Promise<boolean> {
    return new Promise((resolve) => {
      this.#world.scheduler.after(this.#dice.exponential(PAUSE_MS), () => resolve(!this.#isOver));
    });
  }

  /** A running process, of this cluster if one is given. */
  #anyProcess(cluster: ClusterId | undefined): NodeProcess | undefined {
    const running = this.#world.machines
      .flatMap(({ process }) => process ?? [])
      .filter(({ identity }) => cluster === undefined || identity.cluster === cluster);
    return running.length === 0 ? undefined : this.#dice.pick(running);
  }
}

function isOn({ stateImage }: NodeProcess, session: string): boolean {
  return readLease(stateImage, leaseOfSession(session)) !== undefined;
}

/** Resolves with undefined if the command was refused, or its outcome is unknown. */
function write(process: NodeProcess, command: Command): Promise<WriteResult | undefined> {
  return process
    .call(TIMEOUT_MS, () => process.write(command, { timeoutMs: TIMEOUT_MS }))
    .catch(() => undefined);
}
