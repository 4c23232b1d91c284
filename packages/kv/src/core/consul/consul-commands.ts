/** The commands behind Consul's sessions and transactions. */
import type { Steps } from "@caucus/base";
import { COMMAND_BYTES_MAX } from "../../model/command.ts";
import {
  CONSUL_LIMITS,
  type ConsulCommand,
  type ConsulOperation,
  type ConsulSession,
  type ConsulTxn,
  type CreateConsulSession,
  isSessionId,
  leaseOfSession,
  NODE_ALIVE_CHECK,
  storesValue,
} from "../../model/consul-command.ts";
import type { Check } from "../../model/registry-record.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import { changeCounters, type StateCounters } from "../../model/state-records.ts";
import { heldBytes } from "../../model/state-store.ts";
import { CONSUL_OPERATIONS, CONSUL_SESSION, CONSUL_TEXT } from "../../wire/consul-codec.ts";
import { VARINT } from "../../wire/field-codec.ts";
import { INSTANCE_RECORD } from "../../wire/registry-codec.ts";
import { onKeys, type RequiredPermission, TO_HAVE_LEASES } from "../auth/required-permission.ts";
import { type CommandFamily, done, type Executed, refused } from "../command-type.ts";
import { checkLeasePassed } from "../deletions/open-deletion.ts";
import { ttlProblem } from "../leases/lease-commands.ts";
import { readLease, writeLease } from "../leases/lease-records.ts";
import type { PendingState } from "../pending-state.ts";
import { instanceRowsOf, readRegistryNode } from "../registry/registry-records.ts";
import {
  boundProblem,
  firstOf,
  keyProblem,
  numberProblem,
  putProblem,
  u64Problem,
  utf8Bytes,
  valueProblem,
} from "../validate-fields.ts";
import { endSession } from "./end-sessions.ts";
import { executeConsulTxn, keysOf } from "./execute-consul-txn.ts";
import { indexSession, readConsulHead, readConsulSession } from "./session-records.ts";

const OF_CONSUL = { level: STATE_LEVEL.consul, isStandalone: true } as const;

export const CONSUL_COMMANDS: CommandFamily<ConsulCommand> = {
  "create-consul-session": {
    ...OF_CONSUL,
    number: 51,
    fields: { session: CONSUL_SESSION, ttlMs: VARINT },
    problem: ({ session, ttlMs }) => sessionProblem(session) ?? ttlProblem(ttlMs),
    permissions: ({ session: { node } }) => [
      { ...TO_HAVE_LEASES, acl: [{ resource: "session", access: "write", node }] },
    ],
    needsDiskSpace: true,
    execute: create,
  },
  "destroy-consul-session": {
    ...OF_CONSUL,
    number: 52,
    fields: { id: CONSUL_TEXT },
    problem: ({ id }) => textProblem("id", id),
    permissions: ({ id }) => [{ kind: "consul-session-end", id }],
    needsDiskSpace: false,
    execute(state, counters, { id }) {
      const found = readConsulSession(state, id);
      return found ? endSession(state, counters, found, "revoked") : done(counters, 0);
    },
  },
  "consul-txn": {
    ...OF_CONSUL,
    number: 53,
    fields: { operations: CONSUL_OPERATIONS },
    problem: txnProblem,
    permissions: ({ operations }) => operations.flatMap(permissionsFor),
    // A holder must be able to leave, though it writes the value again.
    needsDiskSpace: ({ operations }) =>
      operations.some((operation) => storesValue(operation) && operation.verb !== "unlock"),
    execute: executeConsulTxn,
  },
};

/** The messages about the node and its checks are those by which Consul's clients know the cause. */
function* create(
  state: PendingState,
  counters: StateCounters,
  { session, ttlMs }: CreateConsulSession,
): Steps<Executed> {
  const problem = yield* dependencyProblem(state, session);
  if (problem !== undefined) return refused(counters, "invalid", problem);
  if (readConsulHead(state).sessions >= CONSUL_LIMITS.sessions) {
    const message = `${CONSUL_LIMITS.sessions} sessions exist, which is the limit`;
    return refused(counters, "lease-limit", message);
  }
  const lease = leaseOfSession(session.id);
  if (readLease(state, lease) !== undefined)
    return refused(counters, "lease-exists", `lease ${lease} exists already`);
  // K196: a slice would take the keys of an ended session from a new one with its id.
  checkLeasePassed(state, lease);
  const grant = counters.leases.lastGrant + 1;
  writeLease(state, lease, {
    ttlMs,
    remainingMs: ttlMs,
    grant,
    keys: 0,
    keyBytes: 0,
    onlyKey: undefined,
    owner: "",
    jwtRoles: [],
    consulSession: session,
  });
  indexSession(state, session, 1, grant + 1);
  const leases = { count: counters.leases.count, lastGrant: grant };
  const result = { kind: "lease", revision: counters.revision, lease } as const;
  return { result, counters: changeCounters(counters, { leases }) };
}

function* dependencyProblem(
  state: PendingState,
  { node: name, nodeChecks, serviceChecks }: ConsulSession,
): Steps<string | undefined> {
  const node = readRegistryNode(state, name);
  if (node === undefined) return "Missing node registration";
  const ids = [...nodeChecks, ...serviceChecks];
  const statuses = new Map<string, Check["status"]>();
  const note = (checks: readonly Check[]): void => {
    for (const { id, status } of checks) if (ids.includes(id)) statuses.set(id, status);
  };
  note(node.checks);
  if (node.state !== "external")
    statuses.set(NODE_ALIVE_CHECK, node.state === "down" ? "critical" : "passing");
  const isMissing = (id: string): boolean => !statuses.has(id);
  for (const { key, value } of ids.some(isMissing) ? instanceRowsOf(state, name) : []) {
    note(INSTANCE_RECORD.decode(value).checks);
    if (!ids.some(isMissing)) break;
    yield 8 * heldBytes(key, value);
  }
  const bad = ids.find((id) => isMissing(id) || statuses.get(id) === "critical");
  if (bad === undefined) return undefined;
  return isMissing(bad)
    ? `Missing check '${bad}' registration`
    : `Check '${bad}' is in critical state`;
}

/** K130 */
function permissionsFor(operation: ConsulOperation): RequiredPermission[] {
  const { key, session: id, verb } = operation;
  const keys = keysOf(operation);
  const [read, write, remove] = [
    onKeys("read", keys),
    onKeys("write", keys),
    onKeys("delete", keys),
  ];
  switch (verb) {
    case "set":
      return [write];
    case "cas":
      return [read, write];
    case "lock":
      return [write, { kind: "consul-session", id, key }];
    case "unlock":
      return [write, { kind: "consul-session", id }];
    case "delete":
    case "delete-tree":
      return [remove];
    case "delete-cas":
      return [read, remove];
    case "get":
    case "get-or-empty":
    case "get-tree":
      // K144: a token of Consul needs no right for these, because they find only what it may read.
      return [{ ...read, acl: [] }];
    default:
      return [read];
  }
}

function sessionProblem(session: ConsulSession): string | undefined {
  const { id, lockDelayNs, name, node, nodeChecks, serviceChecks, ttl } = session;
  const checks = [...nodeChecks, ...serviceChecks];
  if (!isSessionId(id) || leaseOfSession(id) === 0n)
    return "id must be a random UUID in lower case";
  if (checks.length > CONSUL_LIMITS.checks)
    return `a session must name at most ${CONSUL_LIMITS.checks} checks, not ${checks.length}`;
  return firstOf([
    textProblem("name", name),
    textProblem("node", node),
    textProblem("ttl", ttl),
    ...checks.map((check) => textProblem("the id of a check", check)),
    u64Problem("lockDelayNs", lockDelayNs),
  ]);
}

function txnProblem({ operations }: ConsulTxn, level: number): string | undefined {
  if (operations.length > CONSUL_LIMITS.operations)
    return `a transaction must have at most ${CONSUL_LIMITS.operations} operations, not ${operations.length}`;
  const bytes = operations.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
  if (bytes > COMMAND_BYTES_MAX)
    return `keys and values must have at most ${COMMAND_BYTES_MAX} bytes together, not ${bytes}`;
  return firstOf(operations.map((operation) => operationProblem(operation, level)));
}

function operationProblem(operation: ConsulOperation, level: number): string | undefined {
  const { flags, index, key, session, value, verb } = operation;
  const ofKey = verb.endsWith("-tree") ? boundProblem("key", key) : keyProblem("key", key);
  return (
    (storesValue(operation) ? putProblem(operation, level) : ofKey) ??
    valueProblem("value", value) ??
    u64Problem("flags", flags) ??
    numberProblem("index", index, 0) ??
    textProblem("session", session)
  );
}

function textProblem(field: string, text: string): string | undefined {
  const bytes = utf8Bytes(text);
  if (bytes <= CONSUL_LIMITS.textBytes) return undefined;
  return `${field} must have at most ${CONSUL_LIMITS.textBytes} bytes, not ${bytes}`;
}
