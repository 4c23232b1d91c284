/** What one client can change. Each call resolves once the change is committed, and visible on this node. */
import { CaucusError, type Logger } from "@caucus/base";
import {
  aclAllows,
  type Check,
  type CheckResult,
  checksIn,
  foldCase,
  type Instance,
  isSame,
  mergeRegistration,
  type NodeDefinition,
  REGISTRATION,
  type Registration,
  type RegistryCommand,
  type RegistryNode,
  registrationProblem,
  spellingOf,
} from "@caucus/kv";
import type { Catalog } from "../core/catalog.ts";
import { probingNodeOf } from "../core/grants.ts";
import { checkTypeOf } from "../core/script-checks.ts";
import type { Follower } from "./follower.ts";
import type { OwnChecks } from "./own-checks.ts";
import type { Pauses } from "./pauses.ts";
import type { RegistryUser } from "./ports.ts";
import { writeAs } from "./write-as.ts";

type Registering = Extract<RegistryCommand, { readonly kind: "register-instance" }>;

/** A heartbeat counts on this node at once, so its client waits no longer for the record of it. */
const HEARTBEAT_WAIT_MS = 1_000;
const RESTORATION_WAIT_MS = 5_000;

export interface RegistryWritesParts {
  readonly name: string;
  readonly follower: Follower;
  readonly checks: OwnChecks;
  readonly pauses: Pauses;
  /** @throws CaucusError before the first load */
  readonly loaded: () => Catalog;
  readonly isCutOff: () => boolean;
  /** Resolves once this process speaks for its node, or rejects with the reason why it does not. */
  readonly claimed: () => Promise<void>;
  /** Why another process has the name of this node, if one has. */
  readonly rivalry?: () => string | undefined;
  readonly logger?: Logger;
  /** Keeps this node out of the registry, unless its removal fails. */
  readonly leave: (remove: () => Promise<unknown>) => Promise<void>;
  /** The client stands for this instance of this node or, with an empty id, for the node. */
  readonly registered?: (id: string) => void;
  readonly registrations?: {
    readonly losses: number;
    readonly restoration: Promise<void> | undefined;
  };
}

/** An instance, or its node if `id` is empty. Without `node`, that which is asked. */
export interface Target {
  readonly node?: string | undefined;
  readonly id: string;
}

/** What Consul's `catalog/register` gives. */
interface Entry {
  readonly node: string;
  /** Creates or changes the node, as one that runs no Caucus. */
  readonly external: Pick<NodeDefinition, "address" | "meta"> | undefined;
  readonly registration: Registration | undefined;
  readonly checks: readonly HeldCheck[];
}

/** With the id of its instance; empty for the node. */
type HeldCheck = readonly [id: string, check: Check];

export class RegistryWrites {
  readonly #parts: RegistryWritesParts;
  readonly #user: RegistryUser;

  constructor(parts: RegistryWritesParts, user: RegistryUser) {
    this.#parts = parts;
    this.#user = user;
  }

  /** V12: a registration that changes nothing makes no entry, and succeeds without a quorum. */
  async register(
    registration: Registration,
    {
      keepsChecks = false,
      node,
    }: { readonly keepsChecks?: boolean; readonly node?: string | undefined } = {},
  ): Promise<void> {
    const { claimed, loaded, name } = this.#parts;
    const problem = registrationProblem(registration);
    if (problem !== undefined) throw new CaucusError("invalid_argument", problem, NOT_APPLIED);
    await this.#user.require("register", registration.service);
    const owner = foldCase(node ?? name);
    if (owner === name) await claimed();
    else await this.#find({ node: owner, id: "" });
    await this.#refuseHiddenHolder(owner, registration.id);
    const command = (): Registering => registering(loaded(), owner, registration, keepsChecks);
    if (isRegistered(loaded(), command())) await this.#refresh();
    if (!isRegistered(loaded(), command()))
      await this.#writeChecks(command(), checksOf(registration));
    if (owner === name) this.#parts.registered?.(registration.id);
  }

  /** K133: one entry for all of it. */
  async registerEntry(entry: Entry): Promise<void> {
    const { checks, external, registration } = entry;
    const node = foldCase(entry.node);
    const parts =
      checks.length + Number(external !== undefined) + Number(registration !== undefined);
    if (parts > 1 || (external !== undefined && entry.node !== node))
      return await this.#registerAtOnce(entry);
    if (external !== undefined) await this.putExternalNode({ ...external, name: node });
    if (registration !== undefined) await this.register(registration, { keepsChecks: true, node });
    for (const [id, check] of checks) await this.setCheck({ node, id }, check);
  }

  async #registerAtOnce({
    checks: held,
    external,
    node: spelled,
    registration,
  }: Entry): Promise<void> {
    const node = foldCase(spelled);
    const { claimed, loaded, name } = this.#parts;
    if (node === name) this.#refuseRival();
    if (node === name && registration !== undefined) await claimed();
    if (registration !== undefined) await this.#refuseHiddenHolder(node, registration.id);
    const checks = [];
    for (const [id, check] of held) {
      const service = id === "" ? "" : subjectOf(await this.#find({ node, id })).service;
      checks.push({ id, service, check });
    }
    const instance = registration && registering(loaded(), node, registration, true);
    const all = registration === undefined ? held : [...checksOf(registration), ...held];
    await this.#writeChecks(
      { kind: "register-entry", node: external ? spelled : node, external, instance, checks },
      all,
    );
  }

  /** Rejects with `not_found` if there is no such instance, like the other calls with a target. */
  async deregister(target: Target, reason = "it was deregistered"): Promise<void> {
    await this.#lasting(target, async () => {
      const subject = subjectOf(await this.#find(target, true));
      await writeAs(this.#user, { kind: "deregister-instance", ...subject, reason }, this.#parts);
    });
  }

  /** An undefined reason ends it. */
  async setMaintenance(target: Target, reason: string | undefined): Promise<void> {
    const node = foldCase(target.node ?? this.#parts.name);
    // Before the node is looked up, so that the answer does not tell whether it exists.
    if (target.id === "")
      await this.#requireChange(this.#parts.loaded().node(node) ?? { name: node, gossipName: "" });
    await this.#lasting(target, async () => {
      const found = await this.#find(target);
      const command = { kind: "set-maintenance", ...subjectOf(found), reason } as const;
      await writeAs(this.#user, command, this.#parts);
      this.#noteAddition(found);
    });
  }

  async setCheck(target: Target, check: Check): Promise<void> {
    const found = await this.#find(target);
    const subject = subjectOf(found);
    await this.#requireChange(found);
    const command = { kind: "set-check", ...subject, checkId: check.id, check } as const;
    await this.#writeChecks(command, [[subject.id, check]]);
    this.#noteAddition(found);
  }

  async removeCheck(target: Target, checkId: string): Promise<void> {
    await this.#lasting(target, async () => {
      const subject = subjectOf(await this.#find(target, true));
      const command = { kind: "set-check", ...subject, checkId, check: undefined } as const;
 await writeAs(this.#user, command, this.#parts);
    });
  }

  /** Renews a TTL check of this node. It needs no quorum. */
  async heartbeat(id: string, checkId: string, result: CheckResult): Promise<void> {
    const { checks, claimed, isCutOff, pauses } = this.#parts;
    const found = await this.#find({ id });
    await this.#requireChange(found);
    const type = found.checks.filter((check) => check.id === checkId).map(checkTypeOf)[0];
    if (type === undefined) throw notFound(`there is no check ${JSON.stringify(checkId)}`);
    if (type !== "ttl") {
      const message = `only a TTL check takes heartbeats, but ${JSON.stringify(checkId)} is of type ${type}`;
      throw new CaucusError("invalid_argument", message, NOT_APPLIED);
    }
    await claimed();
    const runner = checks.runner(id, checkId);
    if (runner === undefined) throw notFound(`there is no check ${JSON.stringify(checkId)}`);
    runner.heartbeat(result);
    if (!isCutOff()) await pauses.wait(HEARTBEAT_WAIT_MS, checks.recorded(id));
  }

  /** Creates or changes a node that runs no Caucus. */
  async putExternalNode(node: Pick<NodeDefinition, "address" | "meta" | "name">): Promise<void> {
    const definition = {
      ...node,
      name: foldCase(node.name),
      gossipName: "",
      session: "",
      owner: "",
    };
    await writeAs(this.#user, { kind: "claim-node", definition, ifVersion: 0 }, this.#parts);
  }

  /**
   * Removes a node with its instances. Another node that runs comes back with all that it had (V30).
   * This one stays out until it restarts, or something is registered on it.
   */
  async removeNode(node: string, reason = "its node was removed"): Promise<void> {
    const { leave, name } = this.#parts;
    await this.#requireChange(
      this.#parts.loaded().node(foldCase(node)) ?? { name: node, gossipName: "" },
    );
    const found = subjectOf(await this.#find({ node, id: "" })).node;
    const remove = (): Promise<unknown> =>
      writeAs(this.#user, { kind: "remove-node", node: found, ifVersion: 0, reason }, this.#parts);
    await (found === name ? leave(remove) : remove());
  }

  /** No client has registered this node, or what it declares. So the last one that added to it stands for it. */
  #noteAddition(to: Instance | RegistryNode): void {
    const { id, node } = subjectOf(to);
    if (node === this.#parts.name && (!("id" in to) || to.isDeclared)) this.#parts.registered?.(id);
  }

  /** V30: a change that finds this node removed would be undone when the node returns, so it is made after that. */
  async #lasting({ node }: Target, change: () => Promise<void>): Promise<void> {
    const { name, pauses, registrations } = this.#parts;
    if (registrations === undefined || foldCase(node ?? name) !== name) return await change();
    for (let hasWritten = false; ; ) {
      if (registrations.restoration)
        await pauses.wait(RESTORATION_WAIT_MS, registrations.restoration);
      if (registrations.restoration) {
        const message = "this node was removed from the registry, and has not returned yet";
        const outcome = hasWritten ? "unknown" : "not_applied";
        throw new CaucusError("unavailable", message, { outcome, retryAfterSeconds: 1 });
      }
      const { losses } = registrations;
      try {
        await change();
        hasWritten = true;
      } catch (thrown) {
        // A write that came before the removal leaves nothing to find.
        const isGone = hasWritten && CaucusError.from(thrown).code === "not_found";
        if (losses === registrations.losses && !isGone) throw thrown;
      }
      if (losses === registrations.losses) return;
    }
  }

  async #requireChange(of: Instance | Pick<RegistryNode, "gossipName" | "name">): Promise<void> {
    if ("id" in of) return await this.#user.require("register", of.service);
    const demand = { resource: "node", access: "write", name: spellingOf(of) } as const;
    if (!(await this.#user.requireAcl?.(demand))) await this.#user.require("register", "");
  }

  /** H105: whoever may not see an instance does not learn that it exists. */
  async #find(
    { id, node = this.#parts.name }: Target,
    isRemoval = false,
  ): Promise<Instance | RegistryNode> {
    const look = async (): Promise<Instance | RegistryNode | undefined> => {
      const catalog = this.#parts.loaded();
      if (id === "") return catalog.node(foldCase(node));
      const instance = catalog.instance(foldCase(node), id);
      return instance && (await this.#mayKnow(instance, isRemoval)) ? instance : undefined;
    };
    const found = (await look()) ?? (await this.#refresh().then(look));
    if (foldCase(node) === this.#parts.name) this.#refuseRival();
    if (found !== undefined) return found;
    const place = `node ${JSON.stringify(node)}`;
    throw notFound(
      id === "" ? `there is no ${place}` : `${place} has no instance ${JSON.stringify(id)}`,
    );
  }

  async #mayKnow({ node, service }: Instance, isRemoval: boolean): Promise<boolean> {
    const [may, acl] = [await this.#user.rights(), await this.#user.acl?.()];
    if (may("discover", service) || may("register", service)) return true;
    if (acl === undefined) return false;
    const name = this.#spelled(node);
    // As in Consul's catalog, whoever may write a node may remove anything from it.
    if (isRemoval && aclAllows(acl, { resource: "node", access: "write", name })) return true;
    const seesNode =
      node === this.#parts.name || aclAllows(acl, { resource: "node", access: "read", name });
    return seesNode && aclAllows(acl, { resource: "service", access: "read", name: service });
  }

  /** The state refuses to replace such an instance too, but its message names the service. */
  async #refuseHiddenHolder(node: string, id: string): Promise<void> {
    const holder = this.#parts.loaded().instance(node, id);
    if (holder === undefined || (await this.#mayKnow(holder, false))) return;
    const message = `the id ${JSON.stringify(id)} belongs to a service that the client may not register`;
    throw new CaucusError("permission_denied", message, NOT_APPLIED);
  }

  #spelled(name: string): string {
    return spellingOf(this.#parts.loaded().node(name) ?? { name, gossipName: "" });
  }

  /** Catches up if it can. */
  async #refresh(): Promise<void> {
    const { follower, isCutOff, pauses } = this.#parts;
    if (!isCutOff()) await pauses.wait(HEARTBEAT_WAIT_MS, follower.catchUp());
  }

  /** V11: what a client asks of this node must not change the instances of its namesake. */
  #refuseRival(): void {
    const why = this.#parts.rivalry?.();
    if (why === undefined) return;
    const options = { outcome: "not_applied", retryAfterSeconds: 1 } as const;
    throw new CaucusError("unavailable", `this node is not in the registry: ${why}`, options);
  }

  /** The state decides who gets an id (V18). The copy only does so below state level 10. */
  async #writeChecks(
    command: RegistryCommand & { readonly node: string },
    checks: readonly HeldCheck[],
  ): Promise<void> {
    const prober = probingNodeOf(command) ?? this.#parts.name;
    if (prober !== this.#parts.name)
      await this.#user.requireAcl?.({
        resource: "node",
        access: "write",
        name: this.#spelled(prober),
      });
    this.#refuseTakenIds(foldCase(command.node), checks);
    await writeAs(this.#user, command, this.#parts).catch(async (thrown: unknown) => {
      if (CaucusError.from(thrown).code !== "invalid_argument") throw thrown;
      // Whoever loses a race gets the same answer as one who comes late.
      await this.#refresh();
      this.#refuseTakenIds(foldCase(command.node), checks);
      throw thrown;
    });
  }

  /** Consul's clients name a check by its id alone. */
  #refuseTakenIds(node: string, checks: readonly HeldCheck[]): void {
    const catalog = this.#parts.loaded();
    for (const [id, { id: checkId }] of checks) {
      const holder = holderOfCheck(catalog, node, checkId);
      if (holder === undefined || holder === id) continue;
      const message = `the id of a check must be unique on its node, but ${JSON.stringify(checkId)} is taken`;
      throw new CaucusError("conflict", message, NOT_APPLIED);
    }
  }
}

const NOT_APPLIED = { outcome: "not_applied" } as const;

function checksOf({ checks, id }: Registration): HeldCheck[] {
  return checks.map((check) => [id, check]);
}

/** Whether a refusal lasts until somebody changes something. */
export function isLastingRefusal(thrown: unknown): boolean {
  const lasting = ["unauthenticated", "permission_denied", "invalid_argument", "quota_exceeded"];
  const { code, reason } = CaucusError.from(thrown);
  return lasting.includes(code) || reason === "state_level";
}

function notFound(message: string): CaucusError {
  return new CaucusError("not_found", message, NOT_APPLIED);
}

function subjectOf(found: Instance | RegistryNode): { node: string; id: string; service: string } {
  if ("id" in found) return { node: found.node, id: found.id, service: found.service };
  return { node: found.name, id: "", service: "" };
}

/** The id of the instance that has the check; empty if the node has it. */
export function holderOfCheck(catalog: Catalog, node: string, checkId: string): string | undefined {
  const has = (of: Instance | RegistryNode | undefined): boolean =>
    of?.checks.some(({ id }) => id === checkId) === true;
  if (has(catalog.node(node))) return "";
  // Most checks are named after their instance.
  const usual = catalog.instance(node, checkId.replace(/^service:/, ""));
  if (has(usual)) return usual?.id;
  for (const instance of catalog.instancesOf(node)) if (has(instance)) return instance.id;
  return undefined;
}

export function registering(
  catalog: Catalog,
  node: string,
  registration: Registration,
  keepsChecks: boolean,
): Registering {
  const { service = "" } = catalog.instance(node, registration.id) ?? {};
  const replaces = service === registration.service ? "" : service;
  return { kind: "register-instance", node, registration, replaces, keepsChecks };
}

export function isRegistered(catalog: Catalog, command: Registering): boolean {
  const before = catalog.instance(command.node, command.registration.id);
  return before !== undefined && isSame(REGISTRATION, before, mergeRegistration(before, command));
}

/**
 * To be written before a command that declares checks. One that was not run has the reason as its
 * output, which would stay if its first result were critical too (V20, V10).
 */
export function outputClearings(catalog: Catalog, command: RegistryCommand): RegistryCommand[] {
  if (command.kind !== "set-check" && command.kind !== "register-instance") return [];
  const id = command.kind === "set-check" ? command.id : command.registration.id;
  const found = id === "" ? catalog.node(command.node) : catalog.instance(command.node, id);
  if (found === undefined) return [];
  const run = checksIn(command).filter(({ type }) => type !== "manual");
  return found.checks
    .filter((old) => old.type === "manual" && old.output !== "" && run.some(({ id }) => id === old.id))
    .map((old) => ({ kind: "set-check", ...subjectOf(found), checkId: old.id, check: { ...old, output: "" } }));
}
