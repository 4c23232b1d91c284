/**
 * What one command does to the registry. K120: each change of a node or an instance has an index and
 * an event of its own, so the events tell a copy what to read again.
 */
import type { Steps } from "@caucus/base";
import { NODE_ALIVE_CHECK } from "../../model/consul-command.ts";
import { registryKey } from "../../model/key-layout.ts";
import {
  type Check,
  foldCase,
  type Instance,
  REGISTRY_LIMITS,
  type RegistryEvent,
  type RegistryHead,
  type RegistryNode,
} from "../../model/registry-record.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import type { StateCounters } from "../../model/state-records.ts";
import {
  EVENT_RECORD,
  HEAD_RECORD,
  INSTANCE_RECORD,
  NAME_RECORD,
  REGISTRY_NODE_RECORD,
} from "../../wire/registry-codec.ts";
import { type CommandType, done, type Executed } from "../command-type.ts";
import { endDependents, type LostDependency } from "../consul/end-sessions.ts";
import { readConsulHead } from "../consul/session-records.ts";
import type { PendingState } from "../pending-state.ts";
import { eventOfChecks, withDates } from "./check-changes.ts";
import { checkIndexKey, isIndexed, moveCheckIds } from "./check-ids.ts";
import {
  eventKey,
  HEAD_KEY,
  instanceKey,
  readInstance,
  readRegistryEvent,
  readRegistryHead,
  readRegistryNode,
  readServiceName,
} from "./registry-records.ts";

const REASON_CHARACTERS_MAX = 200;

/** Who can see a change: nobody, those who ask for health, or also those who ask what there is. */
export type Reach = "none" | "health" | "catalog";

type Words = Pick<RegistryEvent, "type" | "reason">;

export interface Happening extends Words {
  readonly reach: Reach;
  /** The record comes back as it was at its removal, so none of its checks is new. */
  readonly isReturn?: boolean;
}

/** Adds to `changes`, or returns a refusal before it has changed anything. */
export type RegistryChange<C> = (
  state: PendingState,
  counters: StateCounters,
  changes: RegistryChanges,
  command: C,
) => Steps<Executed | undefined>;

/** Makes a whole command of one change. */
export function executing<C>(change: RegistryChange<C>): CommandType<C>["execute"] {
  return function* (state, counters, command) {
    const changes = new RegistryChanges(state, counters);
    return (yield* change(state, counters, changes, command)) ?? (yield* changes.finish());
  };
}

export class RegistryChanges {
  readonly #state: PendingState;
  readonly #counters: StateCounters;
  readonly #head: { -readonly [Name in keyof RegistryHead]: number };
  readonly #firstIndex: number;
  /** What sessions may have depended on. Undefined if there are none. */
  readonly #lost: LostDependency[] | undefined;

  constructor(state: PendingState, counters: StateCounters) {
    this.#state = state;
    this.#counters = counters;
    this.#head = { ...readRegistryHead(state) };
    this.#firstIndex = this.#head.index;
    this.#lost = readConsulHead(state).sessions > 0 ? [] : undefined;
  }

  get head(): RegistryHead {
    return this.#head;
  }

  /** Sets the indexes of the record. A `createIndex` of 0 stands for a new one. */
  putNode(node: RegistryNode, happening: Happening): void {
    const before = readRegistryNode(this.#state, node.name)?.checks;
    const { checks, words } = this.#changeChecks(node.name, before, node.checks, happening);
    const index = this.#record(node.name, undefined, happening, words);
    if (node.state === "down") this.#lost?.push({ node: node.name, check: NODE_ALIVE_CHECK });
    if (node.createIndex === 0) this.#head.nodes++;
    if (happening.reach === "catalog") this.#head.nodesIndex = index;
    const modifyIndex = happening.reach === "none" ? node.modifyIndex : index;
    this.#writeNode({
      ...node,
      checks,
      createIndex: node.createIndex || index,
      modifyIndex,
      version: index,
    });
  }

  /** Like `putNode`, for one that was removed. It keeps its `createIndex`. */
  restoreNode(node: RegistryNode, happening: Happening): void {
    this.#head.nodes++;
    this.putNode(node, happening);
  }

  /** It must have no instances. */
  removeNode(name: string, reason: string): void {
    const happening = { type: "removed", reason, reach: "catalog" } as const;
    this.#head.nodesIndex = this.#record(name, undefined, happening);
    this.#head.nodes--;
    this.#lost?.push({ node: name, check: undefined });
    this.#state.delete(registryKey("node", name));
    if (isIndexed(this.#state, name)) this.#state.delete(checkIndexKey(name));
  }

  /** The programs on the node's machine are gone, and so are the holders of its sessions. */
  rebooted(node: string, sparesRenewed: boolean): void {
    this.#lost?.push({ node, check: NODE_ALIVE_CHECK, sparesRenewed });
  }

  /** Like `putNode`. Its node must exist, and an instance that exists must stay in its service. */
  putInstance(instance: Instance, happening: Happening): void {
    const { createIndex, id, node } = instance;
    const before = readInstance(this.#state, node, id)?.checks;
    const { checks, words } = this.#changeChecks(node, before, instance.checks, happening);
    const index = this.#record(node, instance, happening, words);
    if (isIndexed(this.#state, node)) moveCheckIds(this.#state, node, before ?? [], checks);
    if (createIndex === 0) this.#count(instance, 1);
    const record = { ...instance, checks, createIndex: createIndex || index, modifyIndex: index };
    this.#state.put(instanceKey(node, id), INSTANCE_RECORD.encode(record));
  }

  removeInstance(instance: Instance, reason: string): void {
    this.#record(instance.node, instance, { type: "removed", reason, reach: "catalog" });
    this.#compareChecks(instance.node, instance.checks, []);
    if (isIndexed(this.#state, instance.node))
      moveCheckIds(this.#state, instance.node, instance.checks, []);
    this.#count(instance, -1);
    this.#state.delete(instanceKey(instance.node, instance.id));
  }

  /** K128: also ends the sessions that have lost a check or their node. */
  *finish(): Steps<Executed> {
    const { index } = this.#head;
    if (index > this.#firstIndex) this.#state.put(HEAD_KEY, HEAD_RECORD.encode(this.#head));
    return done(yield* endDependents(this.#state, this.#counters, this.#lost ?? []), index);
  }

  /**
   * K203, K204: every check that is stored passes here, whichever command has set it. Returns the checks to
   * store, and the words of the event if it is about them. `before` is undefined for a new record.
   */
  #changeChecks(
    node: string,
    before: readonly Check[] | undefined,
    checks: readonly Check[],
    { isReturn }: Happening,
  ): { readonly checks: readonly Check[]; readonly words?: Words | undefined } {
    const { dateMs, level } = this.#counters;
    this.#compareChecks(node, before ?? [], checks);
    if (level < STATE_LEVEL.datedChecks || isReturn) return { checks };
    const words = before && eventOfChecks(before, checks);
    return { checks: withDates(before ?? [], checks, dateMs), words };
  }

  /** No session names a check that was critical before. */
  #compareChecks(node: string, before: readonly Check[], checks: readonly Check[]): void {
    if (this.#lost === undefined) return;
    for (const { id, status } of before) {
      const now = checks.find((check) => check.id === id)?.status ?? "critical";
      if (now === "critical" && status !== "critical") this.#lost.push({ node, check: id });
    }
  }

  #record(
    node: string,
    of: Instance | undefined,
    { reach, reason, type }: Happening,
    words?: Words,
  ): number {
    const head = this.#head;
    const index = ++head.index;
    if (reach !== "none") head.healthIndex = index;
    if (reach === "catalog") head.servicesIndex = index;
    this.#forget(readRegistryEvent(this.#state, index));
    const event: RegistryEvent = {
      index,
      atMs: this.#counters.dateMs,
      type: words?.type ?? type,
      node,
      id: of?.id ?? "",
      service: of?.service ?? "",
      reason: words?.reason ?? [...reason].slice(0, REASON_CHARACTERS_MAX).join(""),
    };
    this.#state.put(eventKey(index), EVENT_RECORD.encode(event));
    return index;
  }

  /** K121: the record of a service without instances goes with the event of its last removal. */
  #forget(oldest: RegistryEvent | undefined): void {
    if (oldest?.type !== "removed" || oldest.id === "") return;
    const record = readServiceName(this.#state, foldCase(oldest.service));
    if (record?.instances !== 0 || record.removalIndex !== oldest.index) return;
    this.#state.delete(registryKey("name", record.name));
    this.#head.floorIndex = Math.max(this.#head.floorIndex, oldest.index);
  }

  #count({ node, service }: Instance, added: 1 | -1): void {
    this.#head.instances += added;
    const owner = readRegistryNode(this.#state, node) as RegistryNode;
    this.#writeNode({ ...owner, instances: owner.instances + added });
    const name = foldCase(service);
    const before = readServiceName(this.#state, name);
    const instances = (before?.instances ?? 0) + added;
    const removalIndex = added < 0 ? this.#head.index : (before?.removalIndex ?? 0);
    const record = NAME_RECORD.encode({ name, instances, removalIndex });
    this.#state.put(registryKey("name", name), record);
  }

  #writeNode(node: RegistryNode): void {
    this.#state.put(registryKey("node", node.name), REGISTRY_NODE_RECORD.encode(node));
  }
}

/** K122: after a restore, every index is above `least`. The events keep their places in the ring. */
export function raiseRegistryIndexes(state: PendingState, least: (last: number) => number): void {
  const head = readRegistryHead(state);
  const { events } = REGISTRY_LIMITS;
  const index = head.index + events * Math.ceil((least(head.index) - head.index) / events);
  const raised = {
    ...head,
    index,
    baseIndex: index,
    floorIndex: index,
    servicesIndex: index,
    nodesIndex: index,
    healthIndex: index,
  };
  state.put(HEAD_KEY, HEAD_RECORD.encode(raised));
}
