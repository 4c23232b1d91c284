/** What a command of an older kind may hold only from a later state level on. */
import { type Command, OLD_VALUE_BYTES_MAX } from "../model/command.ts";
import { isServiceVerb, USER_PREFIXES } from "../model/rights.ts";
import { STATE_LEVEL } from "../model/state-level.ts";
import type { KeyCondition, KeyOperation } from "../model/txn.ts";
import { TIME_MS_MAX } from "./registry/validate-registry.ts";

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
const FLAGGED_KEY: NewerContent = { what: "a key with flags", level: STATE_LEVEL.consul };

const PASSWORD_USER: NewerContent = {
  what: "a user that can have a password",
  level: STATE_LEVEL.passwords,
};

/** K115: such a command gets the format of that level, so that no older build tries to decode it. */
export function newerContentOf(command: Command): NewerContent | undefined {
  if (command.kind === "fenced") return newerContentOf(command.command);
  if (command.kind === "put-auth-record") {
    const { record } = command;
    if (record.name.startsWith(USER_PREFIXES.password)) return PASSWORD_USER;
    if (record.kind !== "role") return undefined;
    if (record.rights.includes("history:compact")) return COMPACTING_ROLE;
    const isOfRegistry =
      record.rights.includes("registry:node") ||
      record.grants.some(({ verbs }) => verbs.some(isServiceVerb));
    return isOfRegistry ? REGISTRY_ROLE : undefined;
  }
  if (command.kind === "delete-auth-record" && command.name.startsWith(USER_PREFIXES.password))
    return PASSWORD_USER;
  const node = registryNodeOf(command);
  if (node?.includes(" ")) return SPACED_NODE;
  if (node !== undefined && checksOf(command).some(({ intervalMs }) => intervalMs > TIME_MS_MAX))
    return LONG_TTL;
  if (node?.includes("_")) return UNDERSCORED_NODE;
  if (command.kind === "transact" && hasFlags(command)) return FLAGGED_KEY;
  return hasLargeValue(command) ? LARGE_VALUE : undefined;
}

function checksOf(command: Command): readonly { readonly intervalMs: number }[] {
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
