/** The service registry of one node, member or agent: its copy, its checks and its presence. */
import { CaucusError, type Logger } from "@caucus/base";
import type { Check, CheckResult, NodeDefinition, Registration } from "@caucus/kv";
import type { Catalog, CatalogChange } from "../core/catalog.ts";
import { type Rumour, Suspicions } from "../core/presence/suspicions.ts";
import type { ServiceEntry, ServiceView } from "../core/service-view.ts";
import type { AttachedCheck } from "./attached-checks.ts";
import { Follower } from "./follower.ts";
import { type DeclaredScript, OwnChecks } from "./own-checks.ts";
import { OwnNode } from "./own-node.ts";
import { Pauses } from "./pauses.ts";
import type { ClusterLink, Probe, RegistryUser, Timers, Witness } from "./ports.ts";
import { type Leadership, PresenceKeeper } from "./presence-keeper.ts";
import { holderOfCheck, RegistryWrites } from "./registry-writes.ts";
import { type Topic, Waiters } from "./waiters.ts";

const LOOK_EVERY_MS = 200;
/** A node that has contact and does not lead only has to notice that it has been elected. */
const REST_MS = 500;
/** How long a node that stops waits until that is recorded. */
const FAREWELL_MS_MAX = 500;
const LEAVE_MS_MAX = 3_000;

export interface RegistryParts {
  readonly definition: Omit<NodeDefinition, "owner">;
  /** The meta of an agent without gossip changes with its secrets. Default: that of `definition`. */
  readonly currentMeta?: () => NodeDefinition["meta"];
  /** The instances that the node's settings name: the same array for as long as nothing changes. */
  readonly declared: () => readonly Registration[];
  /** The same for the checks of the node. They change only together with `declared`. Default none. */
  readonly declaredChecks?: () => readonly Check[];
  /** The same for the checks of instances that others register. Default none. */
  readonly attachedChecks?: () => readonly AttachedCheck[];
  /** Default none. */
  readonly declaredScript?: DeclaredScript;
  readonly link: ClusterLink;
  /** Undefined on an agent. */
  readonly leadership: Leadership | undefined;
  readonly witness: Witness;
  readonly probe: Probe;
  readonly timers: Timers;
  readonly logger: Logger;
}

export interface RegistryStats {
  readonly isLoaded: boolean;
  readonly isBraking: boolean;
  /** Those that this process runs. */
  readonly checks: number;
  /** Those of them whose result is overdue. */
  readonly overdueChecks?: number;
  readonly waiters: number;
}

const EVERYTHING: CatalogChange = { isReload: true, rows: [], services: new Set() };

export class Registry {
  /** Of this node. */
  readonly nodeName: string;
  readonly #parts: RegistryParts;
  readonly #pauses: Pauses;
  readonly #follower: Follower;
  readonly #own: OwnNode;
  readonly #checks: OwnChecks;
  readonly #waiters: Waiters;
  readonly #keeper: PresenceKeeper | undefined;
  readonly #suspicions = new Suspicions();
  readonly #listeners = new Set<(change: CatalogChange) => void>();
  #wasCutOff = false;
  #regaining: Promise<void> | undefined;
  #available = new WeakMap<ServiceView, readonly ServiceEntry[]>();

  /** Begins to follow the cluster. */
  constructor(parts: RegistryParts) {
    const { leadership, link, logger, timers } = parts;
    const { name } = parts.definition;
    const pauses = new Pauses(timers);
    const follower = new Follower(link, pauses, logger);
    const { catalog } = follower;
    [this.nodeName, this.#parts, this.#pauses, this.#follower] = [name, parts, pauses, follower];
    const definition = { ...parts.definition, owner: "" };
    this.#own = new OwnNode({ ...parts, definition, follower, pauses, isMember: !!leadership });
    this.#checks = new OwnChecks({ ...parts, name, follower, pauses });
    this.#waiters = new Waiters(catalog, timers);
    this.#keeper = leadership && new PresenceKeeper({ ...parts, leadership, catalog });
    follower.subscribe((change) => {
      this.#own.changed(change);
      this.#checks.follow(this.#own.record !== undefined, change);
      this.#waiters.changed(change);
      this.#tell(change);
    });
    void Promise.all([follower.run(), this.#own.run(), this.#keepLooking()]);
  }

  /**
   * The committed state, as far as this node has it. It checks no rights.
   * @throws CaucusError `unavailable` before the first load, because an empty answer would be taken as true
   */
  catalog(): Catalog {
    const { catalog, obstacle = "it is loading" } = this.#follower;
    if (catalog.isLoaded) return catalog;
    const message = `this node has no copy of the registry yet: ${obstacle}`;
    throw new CaucusError("unavailable", message, { retryAfterSeconds: 1 });
  }

  /** Of this node, with its capitals. */
  get givenName(): string {
    return this.#parts.definition.gossipName;
  }

  get isLoaded(): boolean {
    return this.#follower.catalog.isLoaded;
  }

  /** Whether the members refuse this agent's token, so that its copy gets no more changes. */
  get isRefused(): boolean {
    return this.#follower.refusal !== undefined;
  }

  /** The entries that should get traffic: the same array for as long as they are the same. */
  available(service: string): readonly ServiceEntry[] {
    const view = this.catalog().service(service);
    if (view.entries.length === 0) return view.entries;
    // V7: the leader may have been heard again since the last look.
    if (this.#wasCutOff && !this.#needsGossip()) this.#suspect([]);
    const entries = this.#available.get(view) ?? this.#suspicions.available(view.entries);
    this.#available.set(view, entries);
    return entries;
  }

  /** Whether the copy may be old, so that gossip has a say in {@link available}. */
  get isCutOff(): boolean {
    return this.#own.isCutOff;
  }

  /** Since the copy last had all that the leader had, in ms; undefined if it never had. */
  get sinceContactMs(): number | undefined {
    return this.#own.sinceContactMs;
  }

  /** Resolves once the copy has every acknowledged write. Rejects with `unavailable` if it can't. */
  catchUp(): Promise<void> {
    return this.#follower.catchUp();
  }

  /**
   * For a node that is cut off: resolves once it has caught up. It tries once, and again until its
   * last contact is `holdMs` ago, so that an election fails no read. All who wait share the attempts.
   */
  regainContact(holdMs: number): Promise<void> {
    const attempt = (): Promise<void> =>
      this.catchUp().catch(async (thrown: unknown) => {
        if (this.#pauses.isStopped || (this.sinceContactMs ?? holdMs) >= holdMs) throw thrown;
        await this.#pauses.wait(LOOK_EVERY_MS);
        return attempt();
      });
    this.#regaining ??= attempt().finally(() => {
      this.#regaining = undefined;
    });
    return this.#regaining;
  }

  /**
   * Resolves once the topic's index is above `index`, after `waitMs`, or when the signal is aborted. A
   * copy that is behind `index` catches up first, and an index that the cluster never had is not waited for.
   */
  async wait(topic: Topic, index: number, waitMs: number, signal: AbortSignal): Promise<void> {
    if (index > this.catalog().head.index) await this.catchUp();
    if (index <= this.catalog().head.index) await this.#waiters.wait(topic, index, waitMs, signal);
  }

  /** `isReload` is also set when gossip changes what is available. Returns the function that ends it. */
  subscribe(listener: (change: CatalogChange) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** The id of this node's instance that has the check; empty if the node itself has it. */
  holderOfCheck(checkId: string): string | undefined {
    return holderOfCheck(this.catalog(), this.nodeName, checkId);
  }

  /** The latest result of a check that this process runs. The catalog has that of its last change. */
  liveResult(id: string, checkId: string): CheckResult | undefined {
    return this.#checks.runner(id, checkId)?.state.live;
  }

  writes(user: RegistryUser): RegistryWrites {
    const parts = {
      name: this.nodeName,
      follower: this.#follower,
      checks: this.#checks,
      pauses: this.#pauses,
      logger: this.#parts.logger,
      loaded: () => this.catalog(),
      isCutOff: () => this.isCutOff,
      rivalry: () => this.#own.rivalry,
      claimed: () => this.#claimed(),
      registered: (id: string) => this.#own.registrations.registeredBy(id, user),
      registrations: this.#own.registrations,
      leave: (remove: () => Promise<unknown>) => this.#own.leave(remove),
    };
    return new RegistryWrites(parts, user);
  }

  /** Registers at once what the settings name now. Rejects if that is refused, but goes on trying. */
  redeclare(): Promise<void> {
    this.#checks.redeclare();
    return this.#own.mend();
  }

  stats(): RegistryStats {
    const { isLoaded } = this.#follower.catalog;
    const isBraking = this.#keeper?.warning !== undefined;
    const [checks, overdueChecks] = [this.#checks.count, this.#checks.overdue().length];
    return { isLoaded, isBraking, checks, overdueChecks, waiters: this.#waiters.count };
  }

  warnings(): readonly string[] {
    const { unknownIds, warning: ofNode } = this.#own;
    return [this.#follower.refusal, ofNode, unknownIds, this.#keeper?.warning].filter(
      (warning) => warning !== undefined,
    );
  }

  /** Announces a restart, or with `isForGood` removes the node. The copy can still be read afterwards. */
  async stop(isForGood = false, graceMs?: number): Promise<void> {
    if (this.#pauses.isStopped) return;
    const farewell = this.#own.farewell(isForGood, graceMs);
    this.halt();
    if (farewell === undefined || (this.isCutOff && this.sinceContactMs !== undefined)) return;
    const limitMs = isForGood ? LEAVE_MS_MAX : FAREWELL_MS_MAX;
    await new Pauses(this.#parts.timers).wait(limitMs, this.#parts.link.write(farewell));
  }

  /** Ends all timers, and tells nobody. */
  halt(): void {
    this.#pauses.stop();
    this.#checks.follow(false);
  }

  async #claimed(): Promise<void> {
    const isOwner = (): boolean => this.#own.record !== undefined;
    if (isOwner()) return;
    this.#own.rejoin();
    if (this.#own.warning === undefined && (await this.#follower.until(isOwner))) return;
    const why = this.#own.warning ?? this.#follower.obstacle ?? "its cluster has no leader";
    const options = { outcome: "not_applied", retryAfterSeconds: 1 } as const;
    throw new CaucusError("unavailable", `this node is not in the registry: ${why}`, options);
  }

  async #keepLooking(): Promise<void> {
    for (; !this.#pauses.isStopped; await this.#untilNextLook()) {
      this.#keeper?.look();
      this.#checks.look();
      const [wasCutOff, isCutOff] = [this.#wasCutOff, this.#needsGossip()];
      if (!isCutOff && !wasCutOff) continue;
      this.#wasCutOff = isCutOff;
      const isNews = this.#suspect(isCutOff ? this.#parts.witness.rumours() : []);
      if (isNews || isCutOff !== wasCutOff) this.#tell(EVERYTHING);
    }
  }

  #needsGossip(): boolean {
    return this.#follower.catalog.isLoaded && this.isCutOff;
  }

  /** Returns whether that changes what is available. */
  #suspect(rumours: readonly Rumour[]): boolean {
    const { catalog } = this.#follower;
    const isNews = this.#suspicions.observe(rumours, catalog, this.#parts.timers.nowMs());
    if (isNews) this.#available = new WeakMap();
    return isNews;
  }

  #untilNextLook(): Promise<void> {
    const mayRest = this.#own.contactLeftMs > REST_MS && this.#keeper?.isLeading !== true;
    return this.#pauses.rest(mayRest ? REST_MS : LOOK_EVERY_MS);
  }

  #tell(change: CatalogChange): void {
    for (const listener of [...this.#listeners]) listener(change);
  }
}
