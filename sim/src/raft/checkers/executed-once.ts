import { decodeCommand, encodeCommand, openEnvelope, STATE_LEVEL } from "@caucus/kv";
import type { Entry, LogIndex } from "@caucus/raft";
import { keyText } from "../../kernel/state-image.ts";
import type { Report } from "../../kernel/violation.ts";
import type { ReferenceState } from "../reference-state.ts";
import type { RaftChecker } from "./raft-checker.ts";

interface Execution {
  readonly index: LogIndex;
  readonly result: string;
  /** The encoded command, as text. */
  readonly command: string;
}

/**
 * K10, K63: A write of a session that is in the log several times has the same result each time. From
 * state level 3 on, another write with the same number is refused.
 */
export function executedOnce(
  report: Report,
  reference: Pick<ReferenceState, "countersAt">,
): RaftChecker {
  /** The first execution of each write, by session and sequence. */
  const executions = new Map<string, Execution>();
  return {
    applied(node, { entry }, result) {
      const write = entry.kind === "command" ? writeOf(entry) : undefined;
      // A refused write was not executed, or its result is not kept any more.
      if (write === undefined || /^(refused|deferred)/.test(result)) return;
      const { command, name } = write;
      const first = executions.get(name);
      const isMeant =
        first?.command === command ||
        reference.countersAt((first?.index ?? 1) - 1).level < STATE_LEVEL.history;
      if (first === undefined) executions.set(name, { index: entry.index, result, command });
      else if (first.result !== result || !isMeant) {
        report(
          `${name} returned ${first.result} at entry ${first.index}, and ${result} at entry ` +
            `${entry.index} on node ${node.label}${isMeant ? "" : ", where it was another one"}`,
        );
      }
    },
  };
}

function writeOf({ data }: Entry): { readonly name: string; readonly command: string } | undefined {
  const { command, session } = decodeCommand(openEnvelope(data).command);
  if (session === undefined) return undefined;
  const name = `write ${session.sequence} of session ${session.session}`;
  return { name, command: keyText(encodeCommand(command)) };
}
