/** What a command of an older kind may hold only from a later state level on. */
import { isHost } from "@caucus/base";
import type { AuthRecord, AuthTable } from "../model/auth-command.ts";
import { type Command, OLD_VALUE_BYTES_MAX } from "../model/command.ts";
import { type Check, REGISTRY_LIMITS, type Registration } from "../model/registry-record.ts";
import {
  isServiceVerb,
  OLD_GRANTS_MAX,
  type Principal,
  ROLES_MAX,
  USER_PREFIXES,
} from "../model/rights.ts";
import { STATE_LEVEL } from "../model/state-level.ts";
import type { KeyCondition, KeyOperation } from "../model/txn.ts";
import { isPlainName } from "./auth/validate-auth.ts";
import { instanceSizeProblem, quoted, TIME_MS_MAX } from "./registry/validate-registry.ts";

export interface NewerContent {
  /** For people. */
  readonly what: string;
  readonly level: number;
}

const LARGE_VALUE: NewerContent = {
  what: `a value of more than ${OLD_VALUE_BYTES_MAX} bytes`,
  level: STATE_LEVEL.leasedKeys,
};
const COMPACTING_ROLE: NewerContent = {
  what: "a role with the right history:compact",
  level: STATE_LEVEL.leasedKeys,
};
const REGISTRY_ROLE: NewerContent = {
  what: "a role with rights to the service registry",
  level: STATE_LEVEL.registry,
};
const UNDERSCORED_NODE: NewerContent = {
  what: "a node with an underscore in its name",
  level: STATE_LEVEL.underscoredNodes,
};
const SPACED_NODE: NewerContent = {
  what: "a node with a space in its name",
  level: STATE_LEVEL.widerRegistry,
};
const LONG_TTL: NewerContent = {
  what: "a time to live of more than 14 days",
  level: STATE_LEVEL.widerRegistry,
};
const OLD_RESULTS_MAX = 1_000;
const PATIENT_CHECK: NewerContent = {
  what: `a check that waits more than 14 days until a removal, or for more than ${OLD_RESULTS_MAX} results in a row,`,
  level: STATE_LEVEL.textAddresses,
};
const LARGE_INSTANCE: NewerContent = {
  what: `an instance of more than ${REGISTRY_LIMITS.definitionBytes} bytes`,
  level: STATE_LEVEL.textAddresses,
};
const FLAGGED_KEY: NewerContent = { what: "a key with flags", level: STATE_LEVEL.consul };

const PASSWORD_USER: NewerContent = {
  what: "a user that can have a password",
  level: STATE_LEVEL.passwords,
};

const SETTING: NewerContent = { what: "a setting of access", level: STATE_LEVEL.etcdUsers };
const ACL: NewerContent = { what: "a record of Consul's ACLs", level: STATE_LEVEL.acls };
const SPELLED_NODE: NewerContent = {
  what: "a node with a capital in its name",
  level: STATE_LEVEL.acls,
};
const NAMED_ROLE: NewerContent = {
  what: "a role whose name is not 1 to 64 letters, digits and _ . @ -",
  level: STATE_LEVEL.etcdUsers,
};
const MANY_ROLES: NewerContent = {
  what: `a user with more than ${ROLES_MAX} roles`,
  level: STATE_LEVEL.etcdUsers,
};
const MANY_GRANTS: NewerContent = {
  what: `a role with more than ${OLD_GRANTS_MAX} grants`,
  level: STATE_LEVEL.etcdUsers,
};

/** K115: such a command gets the format of that level, so that no older build tries to decode it. */
export function newerContentOf(command: Command): NewerContent | undefined {
  if (command.kind === "fenced") return newerContentOf(command.command);
  if (command.kind === "put-auth-record") return newerInRecord(command.record);
  if (command.kind === "delete-auth-record") return newerInName(command.table, command.name);
  if (command.kind === "change-auth-records") {
    return [
      ...command.puts.map(newerInRecord),
      ...command.deletions.map(({ name, table }) => newerInName(table, name)),
    ].find((newer) => newer !== undefined && newer.level > STATE_LEVEL.passwords);
  }
  const node = registryNodeOf(command);
  const newest = node === undefined ? undefined : newestInRegistry(command);
  if (newest !== undefined) return newest;
  if (node?.includes(" ")) return SPACED_NODE;
  if (command.kind === "register-entry" && /[A-Z]/.test(command.node)) return SPELLED_NODE;
  if (node !== undefined && checksOf(command).some(({ intervalMs }) => intervalMs > TIME_MS_MAX))
    return LONG_TTL;
  if (node?.includes("_")) return UNDERSCORED_NODE;
  if (command.kind === "transact" && hasFlags(command)) return FLAGGED_KEY;
  return hasLargeValue(command) ? LARGE_VALUE : undefined;
}

function newestInRegistry(command: Command): NewerContent | undefined {
  const registration = registrationIn(command);
  const text = [
    command.kind === "claim-node" ? command.definition.address : undefined,
    command.kind === "register-entry" ? command.external?.address : undefined,
    registration?.address,
    ...(registration?.taggedAddresses ?? []).map(({ address }) => address),
  ].find((address) => address && !isHost(address));
  if (text !== undefined) {
    const what = `an address that is no host name or IP address, such as ${quoted(text)},`;
    return { what, level: STATE_LEVEL.textAddresses };
  }
  if (checksOf(command).some(isPatient)) return PATIENT_CHECK;
  const isLarge = registration && instanceSizeProblem(registration, STATE_LEVEL.registry);
  return isLarge ? LARGE_INSTANCE : undefined;
}

function registrationIn(command: Command): Registration | undefined {
  if (command.kind === "register-instance") return command.registration;
  return command.kind === "register-entry" ? command.instance?.registration : undefined;
}

function isPatient(check: Check): boolean {
  const results = Math.max(check.successesToPass, check.failuresToWarn, check.failuresToFail);
  return results > OLD_RESULTS_MAX || check.removeAfterMs > TIME_MS_MAX;
}

function newerInRecord(record: AuthRecord): NewerContent | undefined {
  const roles = "roles" in record ? record.roles : [];
  if (!roles.every(isPlainName)) return NAMED_ROLE;
  if (roles.length > ROLES_MAX) return MANY_ROLES;
  const ofName = newerInName(record.kind, record.name);
  if (record.kind !== "role" || ofName !== undefined) return ofName;
  if (record.grants.length > OLD_GRANTS_MAX) return MANY_GRANTS;
  if (record.rights.includes("history:compact")) return COMPACTING_ROLE;
  const isOfRegistry =
    record.rights.includes("registry:node") ||
    record.grants.some(({ verbs }) => verbs.some(isServiceVerb));
  return isOfRegistry ? REGISTRY_ROLE : undefined;
}

function newerInName(table: AuthTable, name: string): NewerContent | undefined {
  if (table === "setting") return SETTING;
  if (table === "acl" || table === "acl-alias") return ACL;
  if (table === "role") return isPlainName(name) ? undefined : NAMED_ROLE;
  return name.startsWith(USER_PREFIXES.password) ? PASSWORD_USER : undefined;
}

/** The health checks that a command defines. */
export function checksOf(command: Command): readonly Check[] {
  if (command.kind === "register-instance") return command.registration.checks;
  if (command.kind === "set-check") return command.check === undefined ? [] : [command.check];
  if (command.kind !== "register-entry") return [];
  return [
    ...(command.instance?.registration.checks ?? []),
    ...command.checks.map(({ check }) => check),
  ];
}

function registryNodeOf(command: Command): string | undefined {
  switch (command.kind) {
    case "claim-node":
      return command.definition.name;
    case "register-instance":
    case "deregister-instance":
    case "set-maintenance":
    case "set-check":
    case "mark-node":
    case "remove-node":
    case "report-checks":
    case "register-entry":
      return command.node;
    default:
      return undefined;
  }
}

function hasFlags(part: KeyOperation): boolean {
  if (part.kind === "transact") return part.success.some(hasFlags) || part.failure.some(hasFlags);
  return part.kind === "put" && part.flags !== undefined;
}

function hasLargeValue(part: Command | KeyOperation): boolean {
  switch (part.kind) {
    case "transact":
      return (
        part.conditions.some(hasLargeOperand) ||
        part.success.some(hasLargeValue) ||
        part.failure.some(hasLargeValue)
      );
    case "leased-put":
      return isLarge(part) || part.conditions.some(hasLargeOperand);
    case "batch":
      return part.operations.some(isLarge);
    case "transaction":
      return [...part.conditions, ...part.then, ...part.otherwise].some(isLarge);
    default:
      return isLarge(part);
  }
}

function isLarge(part: {
  readonly kind: string;
  readonly value?: Uint8Array | undefined;
}): boolean {
  return (part.value?.length ?? 0) > OLD_VALUE_BYTES_MAX;
}

function hasLargeOperand(condition: KeyCondition): boolean {
  return condition.field === "value" && condition.operand.length > OLD_VALUE_BYTES_MAX;
}

/** The first state level that knows such a principal, if that is a later one than 10. */
export function levelOfPrincipal(principal: Principal): number {
  if (principal.kind === "acl") return STATE_LEVEL.acls;
  return principal.kind === "certificate" && principal.role !== undefined
    ? STATE_LEVEL.etcdUsers
    : 0;
}
