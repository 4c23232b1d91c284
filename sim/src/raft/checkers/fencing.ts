import { type Command, decodeCommand, openEnvelope } from "@caucus/kv";
import { keyText } from "../../kernel/state-image.ts";
import type { Report } from "../../kernel/violation.ts";
import type { KeyRecords, ReferenceState } from "../reference-state.ts";
import type { RaftChecker } from "./raft-checker.ts";

/**
 * K72, K73, K74: the key with the least create revision holds a lock. Only its token writes, only it
 * is told that it holds the lock, and after that it is never withdrawn. This looks at the keys alone,
 * not at the queue that the state keeps.
 */
export function fencing(report: Report, reference: Pick<ReferenceState, "current">): RaftChecker {
  let judged = 0;
  let before: KeyRecords = new Map();
  const told = new Set<number>();

  function judge(command: Command, result: string): string | undefined {
    if (!("lock" in command) || result === "refused state-level") return undefined;
    const [old, now] = [tokensOf(before, command.lock), tokensOf(reference.current, command.lock)];
    if (command.kind === "fenced" || command.kind === "proclaim") {
      const isRight = (result !== "refused lock-lost") === (command.token === old[0]);
      return isRight ? undefined : `had token ${command.token}, and the holder ${old[0]}`;
    }
    const [kind, , token, isHolder] = result.split(" ");
    if (kind === "claim") {
      if (isHolder !== `${Number(token) === now[0]}`) return `found the queue ${now}`;
      if (isHolder === "true") told.add(Number(token));
    }
    const gone = old.find((each) => !now.includes(each));
    if (gone === undefined) return undefined;
    const mayRemove =
      command.kind === "release-lock" || (command.kind === "withdraw-claim" && !told.has(gone));
    return mayRemove && command.token === gone ? undefined : `removed the claim ${gone}`;
  }

  return {
    applied(_node, { entry }, result) {
      if (entry.index <= judged || entry.kind !== "command") return;
      judged = entry.index;
      const { command } = decodeCommand(openEnvelope(entry.data).command);
      const objection = judge(command, result);
      if (objection) report(`${command.kind} at entry ${entry.index} ${objection}: ${result}`);
      before = reference.current;
    },
  };
}

/** In ascending order. */
function tokensOf(records: KeyRecords, lock: Uint8Array): readonly number[] {
  const claims = [...records].filter(([key]) => key.startsWith(`${keyText(lock)}/`));
  return claims.map(([, { createRevision }]) => createRevision).sort((a, b) => a - b);
}
