/** The commands of clients: on instances, and on the checks and the maintenance of instances and nodes. */
import { encodeUtf8, type Steps } from "@caucus/base";
import type {
  DeregisterInstance,
  RegisterInstance,
  SetCheck,
  SetMaintenance,
  Subject,
} from "../../model/registry-command.ts";
import {
  type Check,
  foldCase,
  type Instance,
  REGISTRY_LIMITS as LIMITS,
  type Registration,
  type RegistryNode,
} from "../../model/registry-record.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import type { StateCounters } from "../../model/state-records.ts";
import type { PointReader } from "../../model/state-store.ts";
import { BOOLEAN, optional } from "../../wire/field-codec.ts";
import {
  CHECK,
  CHECK_DEFINITION,
  CHECKS,
  REGISTRATION,
  SUBJECT,
  TEXT,
} from "../../wire/registry-codec.ts";
import type { AclDemand } from "../acl/acl-rights.ts";
import type { AclPermission, RequiredPermission } from "../auth/required-permission.ts";
import { type CommandFamily, type Executed, refused } from "../command-type.ts";
import type { PendingState } from "../pending-state.ts";
import { indexChecks, takenIdProblem } from "./check-ids.ts";
import { executing, type Happening, RegistryChanges } from "./registry-changes.ts";
import { isSame, readInstance, readRegistryNode } from "./registry-records.ts";
import {
  checksProblem,
  instanceSizeProblem,
  nameProblem,
  nodeChecksMax,
  nodeNameProblem,
  quoted,
  reasonProblem,
  registrationProblem,
  registryCapacity,
  subjectProblem,
} from "./validate-registry.ts";

/** K125: an empty name stands for all services, because a node concerns every service on it. */
export function onService(verb: "register" | "discover", name: string): RequiredPermission {
  const key = encodeUtf8(foldCase(name));
  const keys = name === "" ? { from: key, to: undefined } : { key };
  return { kind: "keys", verb, keys, acl: [aclOnService(verb, name)] };
}

export function aclOnService(verb: "register" | "discover", service: string): AclDemand {
  const name = service || undefined;
  if (verb === "register") return { resource: "service", access: "write", name };
  return { resource: "discovery", access: "read", name };
}

/** To change a node itself, given by its name in lower case or by its spelling. */
export function onNode(
  given: { readonly node: string } | { readonly name: string },
): RequiredPermission {
  return { ...onService("register", ""), acl: [{ resource: "node", access: "write", ...given }] };
}

/** With `orNode`, a token of Consul may do it too if it may write the node. */
function onSubject({ node, service }: Subject, orNode = false): RequiredPermission {
  if (service === "") return onNode({ node });
  const acl: AclPermission[] = [aclOnService("register", service)];
  if (orNode) acl.push({ resource: "node", access: "write", node });
  return { ...onService("register", service), acl };
}

const OF_CLIENT = { level: STATE_LEVEL.registry, isStandalone: true } as const;

export const INSTANCE_COMMANDS: CommandFamily<
  RegisterInstance | DeregisterInstance | SetMaintenance | SetCheck
> = {
  "register-instance": {
    ...OF_CLIENT,
    number: 36,
    fields: { node: TEXT, registration: REGISTRATION, replaces: TEXT, keepsChecks: BOOLEAN },
    problem: ({ node, registration, replaces }) =>
      nodeNameProblem(node) ??
      registrationProblem(registration) ??
      (replaces === "" ? undefined : nameProblem("replaces", replaces)),
    permissions: ({ registration, replaces }) => [
      onService("register", registration.service),
      ...(replaces === "" ? [] : [onService("register", replaces)]),
    ],
    needsDiskSpace: true,
    execute: executing(register),
  },
  "deregister-instance": {
    ...OF_CLIENT,
    number: 37,
    fields: { ...SUBJECT, reason: TEXT },
    problem: (command) =>
      nameProblem("id", command.id) ?? subjectProblem(command) ?? reasonProblem(command.reason),
    permissions: (command) => [onSubject(command, true)],
    needsDiskSpace: false,
    execute(state, counters, command) {
      const changes = new RegistryChanges(state, counters);
      const found = readSubject(state, command);
      if (found !== undefined && "id" in found) changes.removeInstance(found, command.reason);
      return changes.finish();
    },
  },
  "set-maintenance": {
    ...OF_CLIENT,
    number: 38,
    fields: { ...SUBJECT, reason: optional(TEXT) },
    problem: (command) => subjectProblem(command) ?? reasonProblem(command.reason),
    permissions: (command) => [onSubject(command)],
    needsDiskSpace: false,
    execute(state, counters, command) {
      const changes = new RegistryChanges(state, counters);
      const [found, { reason }] = [readSubject(state, command), command];
      if (found === undefined || found.maintenance === reason) return changes.finish();
      const told =
        reason === undefined
          ? ({ type: "changed", reason: "the maintenance has ended" } as const)
          : ({ type: "maintenance", reason } as const);
      put(changes, { ...found, maintenance: reason }, { ...told, reach: "health" });
      return changes.finish();
    },
  },
  "set-check": {
    ...OF_CLIENT,
    number: 39,
    fields: { ...SUBJECT, checkId: TEXT, check: optional(CHECK) },
    problem: ({ check, checkId, ...subject }) =>
      subjectProblem(subject) ??
      (check && checksProblem([check])) ??
      (check === undefined || check.id === checkId ? undefined : "checkId must be that of check"),
    permissions: (command) => [onSubject(command, command.check === undefined)],
    needsDiskSpace: ({ check }) => check !== undefined,
    execute: executing(setChecks),
  },
};

/** The registration as it is stored, given what its id has so far. */
export function mergeRegistration(
  before: Registration | undefined,
  { keepsChecks, registration }: Pick<RegisterInstance, "keepsChecks" | "registration">,
  level: number = STATE_LEVEL.keptStatus,
): Registration {
  return {
    ...registration,
    checks: mergeChecks(before?.checks ?? [], registration.checks, keepsChecks, level),
  };
}

function mergeChecks(
  before: readonly Check[],
  given: readonly Check[],
  keepsOthers: boolean,
  level: number,
): readonly Check[] {
  const kept = before.flatMap((old) => {
    const check = given.find(({ id }) => id === old.id);
    if (check === undefined) return keepsOthers ? [old] : [];
    if (check.type === "manual") return [check];
    if (isSame(CHECK_DEFINITION, old, check)) return [old];
    // V20: a new start as critical would take the instance out of service, and end its sessions.
    return [
      level < STATE_LEVEL.keptStatus ? check : { ...check, status: old.status, output: old.output },
    ];
  });
  return [...kept, ...given.filter(({ id }) => !before.some((old) => old.id === id))];
}

export function* register(
  state: PendingState,
  counters: StateCounters,
  changes: RegistryChanges,
  command: RegisterInstance,
): Steps<Executed | undefined> {
  const { node, registration, replaces } = command;
  const { id, service } = registration;
  const owner = readRegistryNode(state, node);
  if (owner === undefined) return refused(counters, "invalid", `there is no node ${quoted(node)}`);
  const found = readInstance(state, node, id);
  const before = found && isOf(found, service) ? found : undefined;
  if (found !== before && !isOf(found as Instance, replaces)) {
    return refused(counters, "invalid", `the id ${quoted(id)} belongs to another service`);
  }
  const merged = mergeRegistration(before, command, counters.level);
  const problem =
    storedProblem(merged, counters.level) ??
    (yield* takenIdProblem(state, counters, node, found?.checks ?? [], merged.checks));
  if (problem !== undefined) return refused(counters, "invalid", problem);
  if (before !== undefined && isSame(REGISTRATION, before, merged)) return undefined;
  const { instances } = registryCapacity(counters.level);
  if (found === undefined && changes.head.instances >= instances) {
    return refused(counters, "quota", `${instances} instances exist, which is the limit`);
  }
  if (found === undefined && owner.instances >= LIMITS.instancesOfNode) {
    const message = `node ${node} has ${LIMITS.instancesOfNode} instances, which is the limit`;
    return refused(counters, "quota", message);
  }
  yield* indexChecks(state, counters, owner);
  if (found !== undefined && before === undefined) {
    changes.removeInstance(found, "its id went to another service");
  }
  const { createIndex = 0, maintenance } = before ?? {};
  changes.putInstance(
    { ...merged, node, maintenance, createIndex, modifyIndex: 0 },
    { type: before === undefined ? "registered" : "changed", reason: "", reach: "catalog" },
  );
  return undefined;
}

/** `further` are commands about the same instance or node, which become one change with the first. */
export function* setChecks(
  state: PendingState,
  counters: StateCounters,
  changes: RegistryChanges,
  command: SetCheck,
  further: readonly SetCheck[] = [],
): Steps<Executed | undefined> {
  const { check, checkId } = command;
  const found = readSubject(state, command);
  if (found === undefined) return undefined;
  const checks = [command, ...further].reduce(
    (held, each) =>
      each.check === undefined
        ? held.filter(({ id }) => id !== each.checkId)
        : mergeChecks(held, [each.check], true, counters.level),
    found.checks,
  );
  if (isSame(CHECKS, checks, found.checks)) return undefined;
  const problem =
    ("id" in found
      ? storedProblem({ ...found, checks }, counters.level)
      : checksProblem(checks, nodeChecksMax(counters.level))) ??
    (yield* takenIdProblem(state, counters, command.node, found.checks, checks));
  if (problem !== undefined) return refused(counters, "invalid", problem);
  // From state level 16 on, `changes` words the event itself (K204).
  const status = checks.find(({ id }) => id === checkId)?.status;
  const set = counters.level < STATE_LEVEL.statusInEvents ? "set" : `set to ${status}`;
  const reason = `check ${checkId} was ${check === undefined ? "removed" : set}`;
  put(changes, { ...found, checks }, { type: "changed", reason, reach: "health" });
  return undefined;
}

function storedProblem(registration: Registration, level: number): string | undefined {
  const problem = registrationProblem(registration);
  if (level >= STATE_LEVEL.textAddresses) return problem;
  return problem ?? instanceSizeProblem(registration, level);
}

export function readSubject(
  state: PointReader,
  { id, node, service }: Subject,
): Instance | RegistryNode | undefined {
  if (id === "") return readRegistryNode(state, node);
  const instance = readInstance(state, node, id);
  return instance && isOf(instance, service) ? instance : undefined;
}

function isOf(instance: Instance, service: string): boolean {
  return foldCase(instance.service) === foldCase(service);
}

export function put(
  changes: RegistryChanges,
  record: Instance | RegistryNode,
  happening: Happening,
): void {
  if ("id" in record) changes.putInstance(record, happening);
  else changes.putNode(record, happening);
}
