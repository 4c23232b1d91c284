/**
 * Executes each kind of command on the state. apply.ts has already validated and admitted the
 * command.
 */
import { assertNever } from "@caucus/base";
import { isAuthCommand } from "../model/auth-command.ts";
import { compareBytes } from "../model/byte-order.ts";
import { type Command, NODES_MAX, type SetNode } from "../model/command.ts";
import { nodeKey } from "../model/key-layout.ts";
import type { LeasedPut } from "../model/lease-command.ts";
import { isLockCommand } from "../model/lock-command.ts";
import { STATE_LEVEL } from "../model/state-level.ts";
import type { StateCounters } from "../model/state-records.ts";
import { guardedBy } from "../model/transact.ts";
import { encodeNodeAddress } from "../wire/state-codec.ts";
import { executeAuthCommand } from "./auth/execute-auth.ts";
import { setBackupStatus } from "./backup/backup-status.ts";
import { compact, sweepHistory } from "./history/compaction.ts";
import { setRetention } from "./history/retention.ts";
import { done, type Executed, executeKeyCommand, refused } from "./keys/execute-keys.ts";
import { executeLeaseCommand } from "./leases/execute-leases.ts";
import { executeLockCommand, fencedOut } from "./locks/execute-locks.ts";
import { holdsLock } from "./locks/lock-queue.ts";
import { PAUSED_LABELS_MAX, setMembershipPolicy } from "./membership-policy.ts";
import type { PendingState } from "./pending-state.ts";
import { closeSession, openSession, SESSIONS_MAX } from "./sessions.ts";
import { raiseStateLevel, reportStateLevel, whatHoldsLevel } from "./state-level.ts";
import { executeTransact } from "./transact/execute-transact.ts";

export function execute(state: PendingState, counters: StateCounters, command: Command): Executed {
  if (isLockCommand(command)) return executeLockCommand(state, counters, command);
  if (isAuthCommand(command)) return executeAuthCommand(state, counters, command);
  switch (command.kind) {
    case "put":
    case "delete":
    case "batch":
    case "delete-range":
    case "transaction":
    case "get-and-set":
    case "compare-and-set":
      return executeKeyCommand(state, counters, command);
    case "grant-lease":
    case "end-lease":
    case "expire-leases":
    case "checkpoint-leases":
      return executeLeaseCommand(state, counters, command);
    case "leased-put":
      return checkAndPut(state, counters, command);
    case "fenced":
      if (!holdsLock(state, command)) return fencedOut(counters, command);
      return execute(state, counters, command.command);
    case "transact":
      return executeTransact(state, counters, command);
    case "set-node":
      return setNode(state, counters, command);
    case "open-session": {
      const opened = openSession(state, counters);
      if (opened !== undefined) {
        const { counters: after, session } = opened;
        return { result: { kind: "session", revision: after.revision, session }, counters: after };
      }
      const message = `${SESSIONS_MAX} sessions are open, allowed are ${SESSIONS_MAX}`;
      return refused(counters, "session-limit", message);
    }
    case "close-session": {
      const closed = closeSession(state, counters, command.session);
      return done(closed ?? counters, closed === undefined ? 0 : 1);
    }
    case "set-membership-policy": {
      const outcome = setMembershipPolicy(state, command);
      if (outcome.kind === "set") return done(counters, outcome.changed ? 1 : 0);
      const message = `more than ${PAUSED_LABELS_MAX} labels would be paused, allowed are ${PAUSED_LABELS_MAX}`;
      return refused(counters, "too-many-keys", message);
    }
    case "set-retention":
      return done(counters, setRetention(state, command) ? 1 : 0);
    case "set-backup-status":
      return done(counters, setBackupStatus(state, command.status) ? 1 : 0);
    case "compact":
      return compactTo(counters, command.revision);
    case "sweep-history":
      return done(sweepHistory(state, counters), 0);
    case "report-state-level":
      return done(counters, reportStateLevel(state, command) ? 1 : 0);
    case "raise-state-level": {
      const obstacle = whatHoldsLevel(state, counters, command);
      if (obstacle !== undefined) return refused(counters, "state-level", obstacle);
      const raised = raiseStateLevel(state, counters, command);
      return done(raised, raised.level - counters.level);
    }
    default:
      return assertNever(command);
  }
}

/** K54: the check comes before anything is granted. */
function checkAndPut(state: PendingState, counters: StateCounters, command: LeasedPut): Executed {
  if (command.conditions.length === 0) return executeLeaseCommand(state, counters, command);
  const checked = executeTransact(state, counters, guardedBy(command));
  const holds = checked.result.kind === "transact" && checked.result.succeeded;
  return holds ? executeLeaseCommand(state, counters, command) : checked;
}

/** K38: the compaction of a revision that can't be read is refused like reading it. */
function compactTo(counters: StateCounters, revision: number): Executed {
  const { compactedRevision } = counters.history;
  if (revision > counters.revision) {
    const message = `revision must be at most the latest one, ${counters.revision}, not ${revision}`;
    return refused(counters, "future-revision", message);
  }
  if (revision <= compactedRevision) {
    const message = `revision must be above that of the last compaction, ${compactedRevision}, not ${revision}`;
    return refused(counters, "compacted", message);
  }
  return done(compact(counters, revision), 0);
}

function setNode(state: PendingState, counters: StateCounters, command: SetNode): Executed {
  const key = nodeKey(command.label);
  const stored = state.get(key);
  const bytes = encodeNodeAddress(command.address);
  if (stored !== undefined && compareBytes(stored, bytes) === 0) return done(counters, 1);
  if (stored === undefined && counters.nodes >= NODES_MAX) {
    const message = `${counters.nodes} nodes are recorded, allowed are ${NODES_MAX}`;
    return refused(counters, "too-many-keys", message);
  }
  state.put(key, bytes);
  const nodes = stored === undefined ? counters.nodes + 1 : counters.nodes;
  // Below state level 3, this makes a revision.
  const revision = counters.level < STATE_LEVEL.history ? counters.revision + 1 : counters.revision;
  return done({ ...counters, nodes, revision }, 1);
}
