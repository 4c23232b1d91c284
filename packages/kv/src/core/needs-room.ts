import { assertNever } from "@caucus/base";
import type { Command } from "../model/command.ts";
import type { KeyOperation } from "../model/transact.ts";

/**
 * Whether a command may add to the data, so that a leader must not propose it while the disks are
 * full. Applying a command never asks this: replicas have different disks.
 */
export function needsRoom(command: Command | KeyOperation): boolean {
  switch (command.kind) {
    case "put":
    case "get-and-set":
    case "compare-and-set":
    case "leased-put":
    case "grant-lease":
    case "acquire-lock":
    case "proclaim":
      return true;
    case "batch":
      return command.operations.some(needsRoom);
    case "transaction":
      return command.then.some(needsRoom) || command.otherwise.some(needsRoom);
    case "transact":
      return command.success.some(needsRoom) || command.failure.some(needsRoom);
    case "fenced":
      return needsRoom(command.command);
    case "get":
    case "delete":
    case "delete-range":
    case "compact":
    case "sweep-history":
    case "end-lease":
    case "expire-leases":
    case "withdraw-claim":
    case "release-lock":
    case "close-session":
    case "delete-auth-record":
      return false;
    // These write small records of which there is a limited number. A client opens a session before
    // it deletes, and a right is also revoked by replacing a role or a user.
    case "open-session":
    case "confirm-claim":
    case "checkpoint-leases":
    case "put-auth-record":
    case "touch-token":
    case "require-auth":
    case "set-quota":
    case "set-retention":
    case "set-node":
    case "set-backup-status":
    case "set-membership-policy":
    case "report-state-level":
    case "raise-state-level":
      return false;
    default:
      return assertNever(command);
  }
}
