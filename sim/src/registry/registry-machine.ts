/** A machine with the real registry of a node, and the health of the services that run beside it. */
import { silentLogger } from "@caucus/base";
import { type RegistryCommand, readOldestRemoval, STATE_LEVEL } from "@caucus/kv";
import {
  type Leadership,
  metaOfFacts,
  newRegistration,
  type Registration,
  Registry,
  type RegistryUser,
  type Rumour,
} from "@caucus/registry";
import type { ModelLog } from "./model-log.ts";
import { DATE_ORIGIN_MS, MEMBERS, NAMESAKE, type RegistryWorld } from "./registry-world.ts";
import { virtualLink } from "./virtual-link.ts";

/** After this silence, gossip calls a node dead. */
const GOSSIP_MS = 4_000;
/** The machines from this number on are agents that don't gossip. */
const FIRST_OF_FLEET = 6;
const NO_GOSSIP = metaOfFacts({ version: "0.6.0" });
const NOTHING: readonly Registration[] = [];

export interface Site {
  readonly log: ModelLog;
  readonly machines: readonly RegistryMachine[];
  started(machine: RegistryMachine, process: RegistryProcess): void;
  /** The leader's process has heard a renewal, or wants to write. */
  heard(node: string): void;
  decided(leader: RegistryMachine, command: Parameters<Leadership["write"]>[0]): void;
}

export interface RegistryProcess {
  readonly registry: Registry;
  readonly user: RegistryUser;
  /** Runs an event in it, unless it has ended by then. */
  after(ms: number, event: () => void): () => void;
  hear(nodes: readonly string[]): void;
}

export class RegistryMachine {
  readonly number: number;
  readonly name: string;
  /** The ids of the instances whose services are broken. */
  readonly broken: Set<string> = new Set();
  process: RegistryProcess | undefined;
  /** Reaches no member, though gossip goes on. */
  isCutOff = false;
  /** What gossip says instead of the truth. */
  falseState: Rumour["state"] | undefined;
  /** V21: an earlier process has removed what the present one declares, which counts as a deregistration. */
  isUndeclared = false;
  /** All the time for which its processes stood still. */
  stalledMs = 0;
  readonly #world: RegistryWorld;
  readonly #site: Site;
  #stalledUntilMs = 0;
  #end: { readonly atMs: number; readonly isAnnounced: boolean } | undefined;
  #failing = "";
  #lives = 0;
  #namesakes = 0;

  constructor(world: RegistryWorld, site: Site, number: number) {
    this.#world = world;
    this.#site = site;
    this.number = number;
    this.name = `${number < MEMBERS ? "member" : "agent"}-${number}`;
  }

  get isOfFleet(): boolean {
    return this.number >= FIRST_OF_FLEET;
  }

  get declaredId(): string {
    return `declared-${this.#lives % 2}`;
  }

  get isStalled(): boolean {
    return this.#world.scheduler.nowMs < this.#stalledUntilMs;
  }

  get rumour(): Rumour {
    const isDead =
      this.#end !== undefined && this.#world.scheduler.nowMs - this.#end.atMs >= GOSSIP_MS;
    const state = this.#end?.isAnnounced ? "left" : isDead ? "dead" : "live";
    return { name: this.name, state: this.falseState ?? state, failing: this.#failing };
  }

  start(): void {
    const [world, site, { name, number }] = [this.#world, this.#site, this];
    const { dice, scheduler } = world;
    const life = ++this.#lives;
    const after = this.#eventsOf(life);
    const member = number < MEMBERS ? number : undefined;
    const isReachable = (): boolean => !this.isCutOff;
    const link = virtualLink({
      world,
      log: site.log,
      member,
      after,
      isReachable,
      isOfFleet: this.isOfFleet,
      hear: (node) => this.#tell(node),
    });
    let hear: RegistryProcess["hear"] = () => {};
    const leadership: Leadership = {
      term: () => (site.log.leader === number ? site.log.term : undefined),
      dateMs: () => DATE_ORIGIN_MS + Math.floor(scheduler.nowMs),
      oldestRemoval: () => readOldestRemoval(site.log.truth.state),
      write(command) {
        site.decided(site.machines[number] as RegistryMachine, command);
        return link.write(command);
      },
      onRenewals(listener) {
        hear = listener;
      },
    };
    const declared = [newRegistration({ service: "web", id: this.declaredId, isDeclared: true })];
    [this.#end, this.#failing, this.#stalledUntilMs] = [undefined, "", 0];
    this.isUndeclared = false;
    world.trace.record("start", number + 1, life, 0);
    const registry = new Registry({
      definition: {
        name,
        address: `10.0.0.${number + 1}`,
        meta: this.isOfFleet ? NO_GOSSIP : [],
        gossipName: name,
        session: String(life),
      },
      ...{ declared: () => declared, logger: silentLogger },
      link: { ...link, write: (command) => link.write(this.#ofOwnToken(command)) },
      leadership: member === undefined ? undefined : leadership,
      timers: { after, nowMs: () => scheduler.nowMs, random: () => dice.next() },
      probe: ({ id }) =>
        new Promise((resolve) => {
          after(dice.uniform(1, 20), () =>
            resolve({ status: this.broken.has(id) ? "critical" : "passing", output: "" }),
          );
        }),
      witness: {
        rumours: () =>
          site.machines.flatMap((each) => (this.isOfFleet || each.isOfFleet ? [] : each.rumour)),
        tell: (failing) => {
          this.#failing = failing;
        },
      },
    });
    const user = { require: async () => {}, rights: async () => () => true, write: link.write };
    this.process = { registry, user, after, hear: (nodes) => hear(nodes) };
    site.started(this, this.process);
  }

  /** Starts a process with this name at another address. Returns what kills it. */
  startNamesake(): () => void {
    const [world, { name }] = [this.#world, this];
    const { dice, scheduler } = world;
    let isKilled = false;
    const after: RegistryProcess["after"] = (ms, event) => {
      const timer = scheduler.after(ms, () => isKilled || event());
      return () => timer.cancel();
    };
    const count = ++this.#namesakes;
    new Registry({
      definition: {
        name,
        address: `10.1.${count}.1`,
        meta: [],
        gossipName: name,
        session: `${NAMESAKE}${count}`,
      },
      declared: () => NOTHING,
      link: virtualLink({
        world,
        log: this.#site.log,
        member: undefined,
        after,
        isReachable: () => true,
        hear: (node) => this.#tell(node),
      }),
      logger: silentLogger,
      leadership: undefined,
      timers: { after, nowMs: () => scheduler.nowMs, random: () => dice.next() },
      probe: async () => ({ status: "passing", output: "" }),
      witness: { rumours: () => [], tell: () => {} },
    });
    return () => {
      isKilled = true;
    };
  }

  /** `isAnnounced`: by SIGTERM, and not by a crash. */
  stop(isAnnounced: boolean): void {
    const { scheduler, trace } = this.#world;
    trace.record(isAnnounced ? "stop" : "crash", this.number + 1, 0, 0);
    if (isAnnounced) void this.process?.registry.stop();
    this.process = undefined;
    this.#end = { atMs: scheduler.nowMs, isAnnounced };
  }

  stall(ms: number): void {
    this.#stalledUntilMs = this.#world.scheduler.nowMs + ms;
    this.stalledMs += ms;
  }

  /** V33: from level 16 on, the node's own token names nothing that a client has registered. */
  #ofOwnToken(command: RegistryCommand): RegistryCommand {
    const { counters, report, stateLevel } = this.#world;
    const isOfClient =
      command.kind === "set-maintenance" ||
      (command.kind === "register-instance" && !command.registration.isDeclared);
    if (isOfClient && stateLevel < STATE_LEVEL.recordedRemovals)
      counters.add("restored from memory");
    else if (isOfClient)
      report("returns are whole", `${this.name} has written a client's ${command.kind}`);
    return command;
  }

  #eventsOf(life: number): RegistryProcess["after"] {
    const { scheduler } = this.#world;
    return (ms, event) => {
      const run = (): void => {
        if (life !== this.#lives || this.#end !== undefined) return;
        if (this.isStalled)
          timer = scheduler.after(this.#stalledUntilMs - scheduler.nowMs + 0.001, run);
        else event();
      };
      let timer = scheduler.after(ms, run);
      return () => timer.cancel();
    };
  }

  #tell(node: string | undefined): boolean {
    const { log, machines } = this.#site;
    const leader = machines[log.leader ?? -1];
    if (leader?.process === undefined || leader.isStalled) return false;
    if (node === undefined) return true;
    leader.process.hear([node]);
    this.#site.heard(node);
    return true;
  }
}
