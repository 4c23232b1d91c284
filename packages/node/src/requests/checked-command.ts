import { CaucusError } from "@caucus/base";
import { type Command, validateCommand, validateSessionTag } from "@caucus/kv";
import type { WriteOptions } from "../api/kv-service.ts";

/**
 * Returns the command to propose for a write with these options.
 * @throws CaucusError `invalid_argument`
 */
export function checkedCommand(command: Command, { fencing, session }: WriteOptions): Command {
  const whole: Command = fencing === undefined ? command : { kind: "fenced", ...fencing, command };
  const problem = validateCommand(whole) ?? (session && validateSessionTag(session, whole));
  if (problem === undefined) return whole;
  throw new CaucusError("invalid_argument", problem, { outcome: "not_applied" });
}
