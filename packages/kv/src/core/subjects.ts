/**
 * Tells without applying a command whether it may end a lease or change somebody's rights. A subject
 * names a part of the state. A command can't affect a reader with whom it has no subject in common.
 */
import { assertNever } from "@caucus/base";
import type { Command } from "../model/command.ts";
import { leaseOfSession, NODE_ALIVE_CHECK } from "../model/consul-command.ts";
import { authKey, COUNTERS_KEY } from "../model/key-layout.ts";
import type { RegistryCommand } from "../model/registry-command.ts";
import { foldCase } from "../model/registry-record.ts";
import type { Principal } from "../model/rights.ts";
import type { PointReader } from "../model/state-store.ts";
import { type AuthView, permissionsOf } from "./auth/permissions.ts";
import { readConsulSession } from "./consul/session-records.ts";
import { readLease } from "./leases/lease-records.ts";
import { readInstance } from "./registry/registry-records.ts";

/** Undefined stands for the whole state. */
export type Subjects = readonly string[] | undefined;

const ofLease = (lease: bigint): string => `lease ${lease}`;
const ofNode = (node: string): string => `node ${foldCase(node)}`;
const ofCheck = (node: string, id: string): string => `${ofNode(node)} ${id}`;
const ofRecord = (key: Uint8Array): string => `record ${key.join()}`;

/** The remaining time that the state records for a lease. */
export function subjectOfLeaseTime(lease: bigint): string {
  return `time ${lease}`;
}

/** The record of a user, which has its password. */
export function subjectOfUser(user: string): string {
  return ofRecord(authKey("user", user));
}

/** What decides whether a lease exists. */
export function subjectsOfLease(state: PointReader, lease: bigint): Subjects {
  const record = readLease(state, lease);
  // K55: any write of its key may end a disposable lease.
  if (record === undefined || record.isDisposable === true) return undefined;
  if (record.consulSession === undefined) return [ofLease(lease)];
  const { node, nodeChecks, serviceChecks } = record.consulSession;
  const checks = [...nodeChecks, ...serviceChecks].map((id) => ofCheck(node, id));
  return [ofLease(lease), ofNode(node), ...checks];
}

/** What decides about a principal's rights: the records that are read to find them. */
export function subjectsOfRights(view: AuthView, principal: Principal): Subjects {
  const subjects: string[] = [];
  const get = (key: Uint8Array): Uint8Array | undefined => {
    subjects.push(ofRecord(key));
    return view.state.get(key);
  };
  const found = permissionsOf({ state: { get }, auth: view.auth, dateMs: view.dateMs }, principal);
  // A sign-in asks whether a password is a secret of Consul, and must not wait if it is none.
  return found !== undefined || principal.kind === "acl" ? subjects : undefined;
}

/** These change no rights, and end only disposable leases. A new command must be listed, or get a case below. */
type KindWithoutSubjects =
  | "put"
  | "delete"
  | "transact"
  | "grant-lease"
  | "leased-put"
  | "acquire-lock"
  | "confirm-claim"
  | "withdraw-claim"
  | "release-lock"
  | "proclaim"
  | "compact"
  | "sweep-history"
  | "continue-deletion"
  | "set-retention"
  | "open-session"
  | "close-session"
  | "touch-token"
  | "require-auth"
  | "set-quota"
  | "set-throttle"
  | "set-node"
  | "set-membership-policy"
  | "report-state-level"
  | "set-backup-status"
  | "set-client-address"
  | "set-placement"
  | "set-hand-over"
  | "set-maintenance"
  | "restore-node"
  | "create-consul-session"
  | "consul-txn"
  | "delete-range"
  | "batch"
  | "transaction"
  | "get-and-set"
  | "compare-and-set";

/** K155: what a command may change of `state`, also if other commands come in between. */
export function subjectsOfCommand(state: PointReader, command: Command): readonly string[] {
  switch (command.kind) {
    case "fenced":
      return subjectsOfCommand(state, command.command);
    case "end-lease":
      return [ofLease(command.lease)];
    case "expire-leases":
      return command.leases.map(({ lease }) => ofLease(lease));
    case "checkpoint-leases":
      return command.leases.map(({ lease }) => subjectOfLeaseTime(lease));
    case "destroy-consul-session":
      return readConsulSession(state, command.id) ? [ofLease(leaseOfSession(command.id))] : [];
    case "put-auth-record": {
      const { record } = command;
      const own = ofRecord(authKey(record.kind, record.name));
      return record.kind === "acl" ? [own, ofRecord(authKey("acl-alias", record.alias))] : [own];
    }
    case "raise-state-level":
      return [ofRecord(COUNTERS_KEY)];
    case "delete-auth-record":
      return [ofRecord(authKey(command.table, command.name))];
    case "change-auth-records":
      return [
        ...command.puts.map(({ kind, name }) => ofRecord(authKey(kind, name))),
        ...command.deletions.map(({ name, table }) => ofRecord(authKey(table, name))),
      ];
    case "remove-node":
      return [ofNode(command.node)];
    case "claim-node":
      return [ofCheck(command.definition.name, NODE_ALIVE_CHECK)];
    case "mark-node":
    case "register-instance":
    case "deregister-instance":
    case "register-entry":
    case "set-check":
    case "report-checks":
      return endangeredChecks(state, command).map(({ id }) => ofCheck(command.node, id));
    default:
      command.kind satisfies KindWithoutSubjects;
      return [];
  }
}

type Checks = readonly { readonly id: string }[];

/** K128: the checks that the command may remove, replace or make critical. */
function endangeredChecks(
  state: PointReader,
  command: Exclude<
    RegistryCommand,
    { kind: "claim-node" | "restore-node" | "remove-node" | "set-maintenance" }
  >,
): Checks {
  const checksOf = (id: string): Checks =>
    readInstance(state, foldCase(command.node), id)?.checks ?? [];
  switch (command.kind) {
    case "mark-node":
      return command.state === "down" ? [{ id: NODE_ALIVE_CHECK }] : [];
    case "register-instance":
      return [...checksOf(command.registration.id), ...command.registration.checks];
    case "deregister-instance":
      return checksOf(command.id);
    case "register-entry": {
      const given = command.instance?.registration;
      const ofInstance = given ? [...checksOf(given.id), ...given.checks] : [];
      return [...ofInstance, ...command.checks.map(({ check }) => check)];
    }
    case "set-check":
      return [{ id: command.checkId }];
    case "report-checks":
      return command.reports.flatMap(({ id, removal, results }) =>
        removal === undefined
          ? results.filter(({ status }) => status === "critical")
          : checksOf(id),
      );
    default:
      return assertNever(command);
  }
}
