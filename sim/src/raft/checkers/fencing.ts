import { type Command, decodeCommand, openEnvelope } from "@caucus/kv";
import { keyText } from "../../kernel/state-image.ts";
import type { Report } from "../../kernel/violation.ts";
import type { KeyRecords, ReferenceState } from "../reference-state.ts";
import type { RaftChecker } from "./raft-checker.ts";

/** The results of commands that have not looked at the lock, or will come again. */
const NOT_RUN = /^(refused (state-level|session-|sequence-)|deferred (touches|uncounted))/;

/**
 * K72, K73, K74: the key with the least create revision holds a lock. Only its token writes, only it
 * is told that it holds the lock, and after that it is never withdrawn. This looks at the keys alone,
 * not at the queue that the state keeps.
 */
export function fencing(report: Report, reference: Pick<ReferenceState, "current">): RaftChecker {
  let judged = 0;
  let before: KeyRecords = new Map();
  const told = new Set<number>();
  /** The writes whose sessions keep an answer, which a retry gets whoever holds the lock by then. */
  const answered = new Set<string>();

  function judge(command: Command, result: string): string | undefined {
    if (!("lock" in command)) return undefined;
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
      const { command, session } = decodeCommand(openEnvelope(entry.data).command);
      const write = session && `${session.session} ${session.sequence}`;
      const isRun = !NOT_RUN.test(result) && !(write && answered.has(write));
      if (write && isRun) answered.add(write);
      const objection = isRun ? judge(command, result) : undefined;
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
