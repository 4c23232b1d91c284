/** What the state machine must know about one kind of command. `commands.ts` lists all kinds. */

import type { Steps } from "@caucus/base";
import type { Command } from "../model/command.ts";
import type { KeyRecord } from "../model/record.ts";
import type { CommandResult, RefusedResult } from "../model/result.ts";
import type { StateCounters } from "../model/state-records.ts";
import type { Fields } from "../wire/field-codec.ts";
import type { RequiredPermission } from "./auth/required-permission.ts";
import type { PendingState } from "./pending-state.ts";

/** The kinds of commands that belong together, each under its `kind`. */
export type CommandFamily<C extends Command> = {
  readonly [Kind in C["kind"]]: CommandType<Extract<C, { readonly kind: Kind }>>;
};

/** The bytes of a command (see docs/wire/kv.md). */
export interface CommandFormat<C> {
  /** Comes before the fields. Never reuse one; docs/wire/kv.md lists those in use. */
  readonly number: number;
  /** Below this state level, every member refuses the command, whatever its build. */
  readonly level: number;
  readonly fields: Fields<C>;
}

export interface CommandType<C> extends CommandFormat<C> {
  /** A later form with more fields, for the commands that need them. */
  readonly variant?: CommandFormat<C> & { isFor(command: C): boolean };
  /** The command can neither belong to a session nor name a lock. */
  readonly isStandalone?: true;
  /** The command never waits for an open deletion, and takes care of that deletion's keys itself. */
  readonly isUnguarded?: true;
  /** Why the command is invalid at this state level: the field, its size, and what is allowed. */
  problem(command: C, level: number): string | undefined;
  /** K81: never depends on the keys, so a refusal tells nothing about them. */
  permissions(command: C): readonly RequiredPermission[];
  /**
   * Whether the command may add to the data. Small records of which there is a limited number don't
   * count: a client opens a session before it deletes, and replacing a role also revokes rights.
   */
  readonly needsDiskSpace: boolean | ((command: C) => boolean);
  /** The command is valid and allowed. Whatever can refuse it runs before its first change. */
  execute(state: PendingState, counters: StateCounters, command: C): Execution;
}

/** K116: a small command that can reach many keys works in steps, which count `heldBytes`. */
export type Execution = Executed | Steps<Executed>;

export function inSteps(execution: Execution): Steps<Executed> {
  return "result" in execution ? noSteps(execution) : execution;
}

// biome-ignore lint/correctness/useYield: There is nothing left to do.
function* noSteps(executed: Executed): Steps<Executed> {
  return executed;
}

/** The result of a command, and the counters after it. */
export interface Executed {
  readonly result: CommandResult;
  readonly counters: StateCounters;
}

export function done(counters: StateCounters, count: number, previous?: KeyRecord): Executed {
  return { result: { kind: "done", revision: counters.revision, count, previous }, counters };
}

/**
 * If the command belongs to a session, the result is stored in the state. Never change the text of
 * such a message: replicas with different builds would then have different states (K4).
 */
export function refused(
  counters: StateCounters,
  reason: RefusedResult["reason"],
  message: string,
): Executed {
  return { result: { kind: "refused", reason, message }, counters };
}
