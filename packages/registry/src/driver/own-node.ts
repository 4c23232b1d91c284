/** This process as a node of the registry: its claim to the name, its presence, and what its settings declare. */
import { CaucusError, type Logger } from "@caucus/base";
import {
  type Check,
  MEMBER_OWNER,
  type NodeDefinition,
  REGISTRY_LIMITS,
  type Registration,
  type RegistryCommand,
  type RegistryNode,
} from "@caucus/kv";
import type { CatalogChange } from "../core/catalog.ts";
import { isDeclaredCheck } from "../core/definitions.ts";
import { factsTextOf, gossips } from "../core/presence/fleet-agents.ts";
import { FLEET_RENEW_EVERY_MS, mark, RENEW_EVERY_MS } from "../core/presence/presences.ts";
import { type AttachedCheck, AttachedChecks, UNKNOWN_INSTANCE_CHECK } from "./attached-checks.ts";
import type { Follower } from "./follower.ts";
import { OwnRegistrations } from "./own-registrations.ts";
import type { Pauses } from "./pauses.ts";
import type { ClusterLink, Timers } from "./ports.ts";
import { isLastingRefusal, isRegistered, outputClearings, registering } from "./registry-writes.ts";
import { writeAs } from "./write-as.ts";

/** A node is cut off when it has not been level with its leader for so many renewals. */
const CONTACT_RENEWALS = 2.5;
/** A failed call is repeated within this share of the time between two renewals. */
const RETRY_SHARE = 0.4;
/** A refusal lasts until somebody changes something. */
const REFUSED_RETRY_MS = 5_000;
const TOO_MANY_CHECKS = "the registry can't take all the checks that this node's files name";

export interface OwnNodeParts {
  readonly definition: NodeDefinition;
  readonly currentMeta?: () => NodeDefinition["meta"];
  readonly isMember: boolean;
  /** The same array for as long as nothing changes. */
  readonly declared: () => readonly Registration[];
  readonly declaredChecks?: () => readonly Check[];
  readonly attachedChecks?: () => readonly AttachedCheck[];
  readonly follower: Follower;
  readonly link: ClusterLink;
  readonly timers: Timers;
  readonly pauses: Pauses;
  readonly logger: Logger;
}

export class OwnNode {
  readonly registrations: OwnRegistrations;
  readonly #parts: OwnNodeParts;
  readonly #renewEveryMs: number;
  readonly #attached: AttachedChecks;
  /**
   * Identifies the cluster whose registry last listed this process under its node name. A restored
   * cluster counts as another one.
   */
  #heldIn: string | undefined;
  #hasLeft = false;
  /** What has been registered of the settings, and in which life of the node. */
  #done: { readonly life: string; readonly registrations: Set<Registration | Check> } | undefined;
  #tidied: readonly Registration[] | undefined;
  #contactMs: number | undefined;
  #refusal: string | undefined;
  #unknownIds: string | undefined;
  #wake: () => void = () => {};

  constructor(parts: OwnNodeParts) {
    this.#parts = parts;
    this.#attached = new AttachedChecks(parts.definition.name, parts);
    this.registrations = new OwnRegistrations(parts.definition.name, parts);
    this.#renewEveryMs = gossips(parts.definition) ? RENEW_EVERY_MS : FLEET_RENEW_EVERY_MS;
  }

  /** Undefined unless this process speaks for the node. */
  get record(): RegistryNode | undefined {
    const { definition, follower } = this.#parts;
    const node = follower.catalog.node(definition.name);
    return node?.session === definition.session ? node : undefined;
  }

  /** Since the copy last had all that the leader had, in ms; undefined if it never had. */
  get sinceContactMs(): number | undefined {
    return this.#contactMs === undefined ? undefined : this.#parts.timers.nowMs() - this.#contactMs;
  }

  /** Until it counts as cut off. */
  get contactLeftMs(): number {
    return CONTACT_RENEWALS * this.#renewEveryMs - (this.sinceContactMs ?? Infinity);
  }

  get isCutOff(): boolean {
    return this.contactLeftMs <= 0;
  }

  get warning(): string | undefined {
    return this.rivalry ?? this.#refusal;
  }

  /** V21: why the node is critical although its files could be read. */
  get unknownIds(): string | undefined {
    return this.#unknownIds;
  }

  /**
   * V11: why this process leaves the name to another one; undefined if it does not. A later process at
   * the holder's address is its restart. So is a member after a member, because Raft has admitted it.
   */
  get rivalry(): string | undefined {
    const { definition, follower, isMember } = this.#parts;
    const { address, name, session } = definition;
    const node = follower.catalog.node(name);
    if (node === undefined || node.session === session) return undefined;
    if (node.state === "down" || node.state === "external") return undefined;
    const advice = "give one of them another --node-name";
    if (node.address !== address && !(isMember && node.owner === MEMBER_OWNER)) {
      return `the node at ${node.address} has the name ${name} in the registry, so this one at ${address} waits until that is down or has left; if both are meant to run, ${advice}`;
    }
    if (node.state !== "up" || this.#heldIn !== follower.origin) return undefined;
    return `another process has taken the name ${name} in the registry; ${advice}`;
  }

  /** Call this when the copy has changed. */
  changed(change: CatalogChange): void {
    this.registrations.follow(this.record, change);
    if (this.#hasLeft && this.record === undefined) this.registrations.forget();
    if (this.record !== undefined) this.#heldIn = this.#parts.follower.origin;
    if (this.record === undefined || this.#attached.isDue) this.#wake();
  }

  /** A client removes this node through the node itself, which then stays out until `rejoin`. */
  async leave(remove: () => Promise<unknown>): Promise<void> {
    const farewell = this.farewell(true);
    this.#hasLeft = true;
    await remove().catch((thrown: unknown) => {
      this.rejoin();
      throw thrown;
    });
    // K200: the state has taken that for any removal, and would give the instances back.
    // The client's own write has succeeded, whatever becomes of this one.
    if (farewell !== undefined) await this.#parts.link.write(farewell).catch(() => {});
  }

  rejoin(): void {
    this.#hasLeft = false;
    this.#wake();
  }

  /** Resolves when the node stops. */
  async run(): Promise<void> {
    await Promise.all([this.#keepRenewing(), this.#keepRecord()]);
  }

  /** The last command of this process. */
  farewell(isForGood: boolean, graceMs = 0): RegistryCommand | undefined {
    const { record } = this;
    if (record === undefined) return undefined;
    if (!isForGood) return mark(record, "restarting", graceMs, 0);
    return {
      kind: "remove-node",
      node: record.name,
      ifVersion: record.version,
      reason: "its node has left",
    };
  }

  async #keepRenewing(): Promise<void> {
    const { follower, link, pauses, timers } = this.#parts;
    while (!pauses.isStopped) {
      const beganMs = timers.nowMs();
      const index = follower.catalog.isLoaded
        ? await link.renew(this.record?.name).catch(() => undefined)
        : undefined;
      if (index === undefined) {
        await (follower.catalog.isLoaded
          ? pauses.backOff(RETRY_SHARE * this.#renewEveryMs)
          : follower.reach(1));
        continue;
      }
      void follower.reach(index).then((isLevel) => {
        if (isLevel) this.#contactMs = Math.max(beganMs, this.#contactMs ?? beganMs);
      });
      await pauses.wait(Math.max(0, beganMs + this.#renewEveryMs - timers.nowMs()));
    }
  }

  async #keepRecord(): Promise<void> {
    const { logger, pauses } = this.#parts;
    let logged: string | undefined;
    while (!pauses.isStopped) {
      const woken = new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      const error = await this.mend().catch(CaucusError.from);
      const isLasting = error !== undefined && isLastingRefusal(error);
      this.#refusal = isLasting
        ? `the registry refuses this node, or one of its services: ${error.message}`
        : undefined;
      const { warning } = this;
      if (warning !== undefined && warning !== logged) logger.warn(warning);
      logged = warning;
      if (error === undefined) await pauses.rest(RENEW_EVERY_MS, woken);
      else await pauses.backOff(isLasting ? REFUSED_RETRY_MS : RETRY_SHARE * this.#renewEveryMs);
    }
  }

  /** Makes the registry have this node, what its settings declare, and what it lost with its record. */
  async mend(): Promise<undefined> {
    const { currentMeta, definition: first, follower, link } = this.#parts;
    const definition = { ...first, meta: currentMeta?.() ?? first.meta };
    if (!follower.catalog.isLoaded || this.#hasLeft || this.rivalry !== undefined) return;
    // Another process that had the name meanwhile has removed what only this one declares.
    if (this.record === undefined) this.#done = undefined;
    if (this.record === undefined || factsTextOf(this.record.meta) !== factsTextOf(definition.meta))
      await this.#claim(definition);
    if (this.record === undefined) return;
    await this.#declare(this.record)
      .then(
        () => this.registrations.restore(),
        async (thrown: unknown) => {
          // The restoration forgets what a missing instance had, so it waits for one that may still come.
          if (isLastingRefusal(thrown)) await this.registrations.restore();
          throw thrown;
        },
      )
      .finally(() => this.#attached.mend((command) => writeAs(link, command, this.#parts)));
  }

  /** V33: a node that is missing asks the state for what its removal took. */
  async #claim(definition: NodeDefinition): Promise<void> {
    const { follower, link } = this.#parts;
    const ifVersion = follower.catalog.node(definition.name)?.version ?? 0;
    if (ifVersion === 0) {
      try {
        await writeAs(link, { kind: "restore-node", definition }, this.#parts);
        return;
      } catch (thrown) {
        // A member of a release without that command can't even decode it.
        const { code, reason } = CaucusError.from(thrown);
        if (reason !== "state_level" && code !== "invalid_argument") throw thrown;
        this.registrations.allowOwnToken();
      }
    }
    await writeAs(link, { kind: "claim-node", definition, ifVersion }, this.#parts);
  }

  /** Each is registered once, so that a deregistration lasts until the next start. */
  async #declare(record: RegistryNode): Promise<void> {
    const { catalog, origin } = this.#parts.follower;
    const { createIndex, name } = record;
    const declared = this.#parts.declared();
    const checks = [...this.#checksOfUnknownIds(), ...(this.#parts.declaredChecks?.() ?? [])];
    const life = `${origin} ${createIndex}`;
    const removals = this.#removals(record, declared, checks);
    if (this.#done?.life === life && this.#tidied === declared && removals.length === 0) return;
    const before = this.#done?.life === life ? this.#done.registrations : undefined;
    const registrations = new Set([...declared, ...checks].filter((each) => before?.has(each)));
    this.#done = { life, registrations };
    const commands = removals.map((command): [RegistryCommand, (Registration | Check)?] => [
      command,
    ]);
    for (const check of checks.filter((each) => !registrations.has(each)))
      commands.push([settingCheck(name, check.id, check), check]);
    for (const registration of declared.filter((each) => !registrations.has(each))) {
      const command = registering(catalog, name, registration, false);
      if (isRegistered(catalog, command)) registrations.add(registration);
      else commands.push([command, registration]);
    }
    this.#tidied = undefined;
    // One that is refused must not keep out the others.
    const outcomes = await Promise.allSettled(
      commands.map(async ([declaring, registration]) => {
        const command = this.registrations.withLastResults(declaring);
        for (const each of [...outputClearings(catalog, command), command])
          await writeAs(this.#parts.link, each, this.#parts);
        if (registration !== undefined) registrations.add(registration);
      }),
    );
    const failures = outcomes.flatMap((each) => (each.status === "rejected" ? [each.reason] : []));
    // V30: this ends in a lasting refusal only if no write is worth trying again soon.
    const passing = failures.find((failure) => !isLastingRefusal(failure));
    await this.#markMissing(
      checks.some((each) => !registrations.has(each)),
      failures[0],
    ).catch((thrown: unknown) => Promise.reject(passing ?? thrown));
    if (failures.length > 0) throw passing ?? failures[0];
    if (commands.length === 0) this.#tidied = declared;
  }

  #checksOfUnknownIds(): Check[] {
    const [first] = this.#attached.unknown();
    const text =
      first &&
      `--consul-config-dir: the check ${JSON.stringify(first.check.id)} has the service_id ${JSON.stringify(first.instance)}, which no file has, so this node with all its instances is critical until somebody registers that instance`;
    if (text !== undefined && text !== this.#unknownIds) this.#parts.logger.warn(text);
    this.#unknownIds = text;
    return text === undefined ? [] : [UNKNOWN_INSTANCE_CHECK];
  }

  /**
   * V21: removes what was declared, and is not in the settings any more. It can appear at any time,
   * because the write of an earlier process may be committed after that process has ended.
   */
  #removals(
    { checks: held, name: node }: RegistryNode,
    declared: readonly Registration[],
    checks: readonly Check[],
  ): RegistryCommand[] {
    const commands = held
      .filter((check) => isDeclaredCheck(check) && !checks.some(({ id }) => id === check.id))
      .map(({ id }) => settingCheck(node, id, undefined));
    const declaredIds = new Set(declared.map(({ id }) => id));
    const { catalog } = this.#parts.follower;
    for (const { id, isDeclared, modifyIndex: ifIndex } of catalog.instancesOf(node)) {
      if (!isDeclared || declaredIds.has(id)) continue;
      const removal = "the settings of its node no longer name it";
      commands.push({
        kind: "report-checks",
        node,
        reports: [{ id, ifIndex, results: [], removal }],
      });
    }
    return commands;
  }

  /**
   * V21: a node would look healthier without a check that exceeds its limit, so it is in maintenance
   * meanwhile. The limit depends on the state level, and checks from the API count for it too.
   */
  async #markMissing(isCheckMissing: boolean, failure: unknown): Promise<void> {
    if (this.record === undefined) return;
    const { link } = this.#parts;
    const { checks, maintenance, name: node } = this.record;
    const command = { kind: "set-maintenance", node, id: "", service: "" } as const;
    if (!isCheckMissing && maintenance === TOO_MANY_CHECKS)
      await writeAs(link, { ...command, reason: undefined }, this.#parts);
    if (!isCheckMissing || maintenance !== undefined || checks.length < REGISTRY_LIMITS.checks)
      return;
    if (CaucusError.from(failure).code === "invalid_argument")
      await writeAs(link, { ...command, reason: TOO_MANY_CHECKS }, this.#parts);
  }
}

function settingCheck(node: string, checkId: string, check: Check | undefined): RegistryCommand {
  return { kind: "set-check", node, id: "", service: "", checkId, check };
}
