/** The lock under which a command changes something: `caucus lock` sets it for its program. */

import { CaucusError } from "@caucus/base";
import {
  type AnySchema,
  type CliCommand,
  type CommandOptions,
  defineCommand,
  ExitError,
  exitNameOf,
  type FlagsOf,
} from "@caucus/cli-base";
import { type ClientFlags, clientOf } from "@caucus/cli-base/client";
import type { WriteOptions } from "@caucus/client";

export const FENCE_SCHEMA = {
  lock: {
    type: "text",
    isKey: true,
    placeholder: "NAME",
    doc: "Writes only if --lock-token holds this lock, and exits with 12 otherwise. caucus lock sets both for its command, as CAUCUS_LOCK and CAUCUS_LOCK_TOKEN.",
  },
  lockToken: { type: "integer", doc: "With --lock: the fencing token." },
} as const satisfies AnySchema;

export type FenceFlags = FlagsOf<typeof FENCE_SCHEMA>;

export function fenceOf({ lock, lockToken }: FenceFlags): WriteOptions["lock"] {
  if (lock !== undefined && lockToken !== undefined) return { name: lock, token: lockToken };
  if (lock === undefined && lockToken === undefined) return undefined;
  throw new ExitError("usage", "--lock and --lock-token must be given together");
}

export interface ChangeOptions<Schema extends AnySchema> extends CommandOptions<Schema> {
  /** For a command that only shows something unless it is told more. Default: it always changes. */
  isChange?(values: FlagsOf<Schema>, positionals: readonly string[]): boolean;
}

/**
 * A command that changes something other than keys. A cluster can fence only writes of keys, so
 * this asks whether the lock is held just before it begins.
 */
export function defineChange<const Schema extends AnySchema & Record<keyof ClientFlags, unknown>>(
  options: ChangeOptions<Schema>,
): CliCommand {
  const lock = {
    ...FENCE_SCHEMA.lock,
    doc: "First checks that --lock-token holds this lock, and exits with 12 otherwise. caucus lock sets both for its command.",
  };
  return defineCommand<Schema>({
    ...options,
    schema: { ...options.schema, ...FENCE_SCHEMA, lock },
    async run(flags, context, positionals, sources) {
      const isChange = options.isChange?.(flags, positionals) ?? true;
      const isAsked = [sources["lock"], sources["lockToken"]].some((one) => one?.kind === "flag");
      if (isChange || isAsked) await requireLock(flags as ClientFlags & FenceFlags);
      return options.run(flags, context, positionals, sources);
    },
  });
}

async function requireLock(flags: ClientFlags & FenceFlags): Promise<void> {
  const lock = fenceOf(flags);
  if (lock === undefined) return;
  try {
    await clientOf(flags).transaction().commit({ lock });
  } catch (thrown) {
    // Whatever has become of the question, the change itself was not sent.
    const { code, message, reason } = CaucusError.from(thrown);
    const error = new CaucusError(code, message, { reason, outcome: "not_applied" });
    if (exitNameOf(error) !== "denied" || reason === "no_credential") throw error;
    throw new ExitError("denied", `the lock of CAUCUS_LOCK or --lock can't be checked: ${message}`);
  }
}
