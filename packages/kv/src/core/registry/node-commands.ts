/** The commands of nodes, and of the leader about them. K123: each holds only for what its author saw. */

import type { Steps } from "@caucus/base";
import type {
  CheckReport,
  ClaimNode,
  MarkNode,
  RemoveNode,
  ReportChecks,
  RestoreNode,
} from "../../model/registry-command.ts";
import {
  type Instance,
  isNews,
  MEMBER_OWNER,
  type RegistryNode,
  spellingOf,
  worstOf,
} from "../../model/registry-record.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import type { StateCounters } from "../../model/state-records.ts";
import { heldBytes } from "../../model/state-store.ts";
import { oneOf, VARINT } from "../../wire/field-codec.ts";
import { INSTANCE_RECORD, NODE_DEFINITION, REPORTS, TEXT } from "../../wire/registry-codec.ts";
import { type CommandFamily, type Executed, type Execution, refused } from "../command-type.ts";
import type { PendingState } from "../pending-state.ts";
import { firstOf, numberProblem } from "../validate-fields.ts";
import { onNode, put } from "./instance-commands.ts";
import { executing, type Happening, RegistryChanges } from "./registry-changes.ts";
import { instanceRowsOf, isSame, readInstance, readRegistryNode } from "./registry-records.ts";
import {
  forgetRemoval,
  isExpiredRemoval,
  isOwnRemoval,
  readRemoval,
  recordRemoval,
} from "./removal-records.ts";
import {
  nodeNameProblem,
  nodeProblem,
  reasonProblem,
  registryCapacity,
  reportsProblem,
} from "./validate-registry.ts";

const OF_NODE = { level: STATE_LEVEL.registry, isStandalone: true, needsDiskSpace: false } as const;

export const NODE_COMMANDS: CommandFamily<
  ClaimNode | RestoreNode | MarkNode | RemoveNode | ReportChecks
> = {
  "claim-node": {
    ...OF_NODE,
    number: 40,
    fields: { definition: NODE_DEFINITION, ifVersion: VARINT },
    problem: ({ definition, ifVersion }) =>
      nodeProblem(definition) ?? numberProblem("ifVersion", ifVersion, 0),
    permissions: ({ definition }) => [
      definition.session === ""
        ? onNode({ name: spellingOf(definition) })
        : { kind: "node", node: definition.name, owner: definition.owner },
    ],
    execute: executing(claim),
  },
  "restore-node": {
    ...OF_NODE,
    number: 64,
    level: STATE_LEVEL.recordedRemovals,
    fields: { definition: NODE_DEFINITION },
    problem: ({ definition }) =>
      definition.session === ""
        ? "only a node that runs Caucus restores itself, so it must name its session"
        : nodeProblem(definition),
    permissions: ({ definition: { name, owner } }) => [{ kind: "node", node: name, owner }],
    execute: executing(restore),
  },
  "mark-node": {
    ...OF_NODE,
    number: 41,
    fields: {
      node: TEXT,
      ifVersion: VARINT,
      state: oneOf("state", ["up", "restarting", "down"] as const),
      downAtMs: VARINT,
      silentMs: VARINT,
    },
    problem: (command) =>
      firstOf([
        nodeNameProblem(command.node),
        ...(["ifVersion", "downAtMs", "silentMs"] as const).map((field) =>
          numberProblem(field, command[field], 0),
        ),
      ]),
    permissions: ({ node }) => [{ kind: "node", node }],
    execute: mark,
  },
  "remove-node": {
    ...OF_NODE,
    number: 42,
    fields: { node: TEXT, ifVersion: VARINT, reason: TEXT },
    problem: ({ ifVersion, node, reason }) =>
      nodeNameProblem(node) ?? numberProblem("ifVersion", ifVersion, 0) ?? reasonProblem(reason),
    permissions: ({ ifVersion, node }) => [
      ifVersion === 0 ? onNode({ node }) : { kind: "node", node },
    ],
    execute: remove,
  },
  "report-checks": {
    ...OF_NODE,
    number: 43,
    fields: { node: TEXT, reports: REPORTS },
    problem: ({ node, reports }, level) => nodeNameProblem(node) ?? reportsProblem(reports, level),
    permissions: ({ node }) => [{ kind: "node", node }],
    execute(state, counters, { node, reports }) {
      const changes = new RegistryChanges(state, counters);
      for (const report of reports) {
        const { id, ifIndex } = report;
        const found = id === "" ? readRegistryNode(state, node) : readInstance(state, node, id);
        if (found === undefined) continue;
        const index = "id" in found ? found.modifyIndex : found.version;
        if (index === ifIndex) takeReport(changes, found, report);
      }
      return changes.finish();
    },
  },
};

const NEW_NODE = {
  checks: [],
  maintenance: undefined,
  instances: 0,
  createIndex: 0,
  modifyIndex: 0,
  version: 0,
} as const;

/** Returns a refusal, if it has one. */
export function* claim(
  state: PendingState,
  counters: StateCounters,
  changes: RegistryChanges,
  command: ClaimNode,
): Steps<Executed | undefined> {
  const { definition, ifVersion } = command;
  const { gossipName, name, owner, session } = definition;
  const before = readRegistryNode(state, name);
  if (session === "" && before !== undefined && before.state !== "external") {
    return refused(counters, "invalid", `node ${name} runs Caucus, and describes itself`);
  }
  if (session !== "" && (before?.version ?? 0) !== ifVersion) return undefined;
  const { nodes } = registryCapacity(counters.level);
  if (before === undefined && changes.head.nodes >= nodes) {
    return refused(counters, "quota", `${nodes} nodes exist, which is the limit`);
  }
  const removal = before === undefined ? readRemoval(state, name) : undefined;
  if (removal !== undefined) yield* forgetRemoval(state, removal);
  const node: RegistryNode = {
    ...(before ?? NEW_NODE),
    ...definition,
    state: session === "" ? "external" : "up",
    downAtMs: 0,
    silentMs: 0,
  };
  const looksSame =
    before !== undefined &&
    isSame(NODE_DEFINITION, { ...before, gossipName, owner, session }, node) &&
    (before.state === "external") === (session === "") &&
    (counters.level < STATE_LEVEL.acls || spellingOf(before) === spellingOf(node));
  if (looksSame && session === "") return undefined;
  const type = before === undefined ? "registered" : session === "" ? "changed" : "up";
  const reach = looksSame ? reachOf(before, node) : "catalog";
  changes.putNode(node, { type, reason: type === "up" ? "it has started" : "", reach });
  const [oldBoot, boot] = [before?.session, session].map((each) => each?.split("@")[1]);
  // The clients of a member run on other machines too, and a rolling restart must not cost their locks.
  if (counters.level >= STATE_LEVEL.reboots && oldBoot && boot && oldBoot !== boot)
    changes.rebooted(name, owner === MEMBER_OWNER);
  return undefined;
}

/** K201: everything returns in one entry, so nobody sees an instance without its maintenance. */
function* restore(
  state: PendingState,
  counters: StateCounters,
  changes: RegistryChanges,
  { definition }: RestoreNode,
): Steps<Executed | undefined> {
  const removal = readRemoval(state, definition.name);
  if (removal === undefined || !isOwnRemoval(removal, definition))
    return yield* claim(state, counters, changes, { kind: "claim-node", definition, ifVersion: 0 });
  const { instances, nodes } = registryCapacity(counters.level);
  if (changes.head.nodes >= nodes)
    return refused(counters, "quota", `${nodes} nodes exist, which is the limit`);
  if (changes.head.instances + removal.node.instances > instances) {
    const message = `the ${removal.node.instances} instances of node ${definition.name} would exceed the limit of ${instances}`;
    return refused(counters, "quota", message);
  }
  const happening = {
    type: "registered",
    reason: "it has returned",
    reach: "catalog",
    isReturn: true,
  } as const;
  changes.restoreNode(
    { ...removal.node, ...definition, state: "up", downAtMs: 0, silentMs: 0, instances: 0 },
    happening,
  );
  for (const { key, value } of instanceRowsOf(state, definition.name, "removedInstance")) {
    const instance = { ...INSTANCE_RECORD.decode(value), createIndex: 0 };
    changes.putInstance(instance, { ...happening, reason: "its node has returned" });
    yield 8 * heldBytes(key, value);
  }
  yield* forgetRemoval(state, removal);
  return undefined;
}

function mark(state: PendingState, counters: StateCounters, command: MarkNode): Execution {
  const changes = new RegistryChanges(state, counters);
  const before = readRegistryNode(state, command.node);
  if (before?.version !== command.ifVersion || before.state === "external") return changes.finish();
  const hasGrace = command.state === "restarting" && counters.level >= STATE_LEVEL.reboots;
  const { downAtMs, silentMs } =
    command.state === "down" ? command : { downAtMs: hasGrace ? command.downAtMs : 0, silentMs: 0 };
  const node = { ...before, state: command.state, downAtMs, silentMs };
  changes.putNode(node, { ...wordsOf(before, node), reach: reachOf(before, node) });
  return changes.finish();
}

function wordsOf(before: RegistryNode, node: RegistryNode): Omit<Happening, "reach"> {
  if (node.state === "restarting") return { type: "restarting", reason: "it was asked to stop" };
  if (node.state !== "down") return { type: "up", reason: "it is heard again" };
  if (node.silentMs > 0) {
    return {
      type: "hidden",
      reason: `it has been down for ${Math.floor(node.silentMs / 1_000)} s`,
    };
  }
  const isLate = before.state === "restarting";
  return { type: "down", reason: isLate ? "it has not come back" : "it has fallen silent" };
}

function reachOf(before: RegistryNode, node: RegistryNode): Happening["reach"] {
  if (before.silentMs !== node.silentMs) return "catalog";
  return (before.state === "down") === (node.state === "down") ? "none" : "health";
}

function* remove(
  state: PendingState,
  counters: StateCounters,
  { ifVersion, node, reason }: RemoveNode,
): Steps<Executed> {
  const changes = new RegistryChanges(state, counters);
  const found = readRegistryNode(state, node);
  const removal = found === undefined ? readRemoval(state, node) : undefined;
  // A removal that is merely repeated must not cost the node its record.
  const isOver =
    removal?.node.version === ifVersion &&
    (isFarewell(removal.node, ifVersion) || isExpiredRemoval(removal, counters.dateMs));
  if (isOver) yield* forgetRemoval(state, removal);
  if (found === undefined || (ifVersion !== 0 && found.version !== ifVersion))
    return yield* changes.finish();
  const mayReturn = found.state !== "external" && !isFarewell(found, ifVersion);
  if (mayReturn && counters.level >= STATE_LEVEL.recordedRemovals)
    yield* recordRemoval(state, found, counters.dateMs);
  for (const { key, value } of instanceRowsOf(state, node)) {
    changes.removeInstance(INSTANCE_RECORD.decode(value), reason);
    yield 8 * heldBytes(key, value);
  }
  changes.removeNode(node, reason);
  return yield* changes.finish();
}

/** Only the node itself and the leader name a version, and the leader removes only nodes that are down. */
function isFarewell({ state }: RegistryNode, ifVersion: number): boolean {
  return ifVersion !== 0 && state !== "down";
}

function takeReport(
  changes: RegistryChanges,
  found: Instance | RegistryNode,
  { removal, results }: CheckReport,
): void {
  if (removal !== undefined) {
    if ("id" in found) changes.removeInstance(found, removal);
    return;
  }
  const checks = found.checks.map((check) => {
    const result = results.find(({ id }) => id === check.id);
    return result !== undefined && isNews(result, check) ? { ...check, ...result } : check;
  });
  const changed = checks.filter((check, at) => check !== found.checks[at]);
  const worst = changed.find(({ status }) => status === worstOf(changed));
  if (worst === undefined) return;
  // From state level 16 on, `changes` words the event itself (K204).
  const reason = `check ${worst.id} is ${worst.status}${worst.output && `: ${worst.output}`}`;
  put(changes, { ...found, checks }, { type: worstOf(checks), reason, reach: "health" });
}
