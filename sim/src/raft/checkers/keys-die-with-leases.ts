import { decodeCommand, openEnvelope } from "@caucus/kv";
import type { Entry } from "@caucus/raft";
import type { Report } from "../../kernel/violation.ts";
import type { KeyRecords, ReferenceState } from "../reference-state.ts";
import type { RaftChecker } from "./raft-checker.ts";

/** K51: the end of a lease deletes the keys that belong to it, and no others. */
export function keysDieWithLeases(
  report: Report,
  reference: Pick<ReferenceState, "current" | "hasLease" | "keysOf">,
): RaftChecker {
  let judged = 0;
  let before: KeyRecords = new Map();
  return {
    applied(_node, { entry }) {
      if (entry.index <= judged) return;
      judged = entry.index;
      const after = reference.current;
      for (const [key, { lease }] of after) {
        if (lease === 0n || reference.hasLease(lease)) continue;
        report(`after entry ${entry.index}, ${key} belongs to lease ${lease}, which is not there`);
      }
      for (const [key, { lease }] of before) {
        const hasLeft = lease !== 0n && after.get(key)?.lease !== lease;
        if (hasLeft && reference.keysOf(lease).includes(key)) {
          report(
            `after entry ${entry.index}, lease ${lease} still lists ${key}, which has left it`,
          );
        }
      }
      const ended = endedLease(entry);
      for (const [key, { lease }] of before) {
        if (ended === undefined || lease === ended || after.has(key)) continue;
        report(`the end of lease ${ended} deleted ${key}, which belonged to lease ${lease}`);
      }
      before = after;
    },
  };
}

function endedLease(entry: Entry): bigint | undefined {
  if (entry.kind !== "command") return undefined;
  const { command } = decodeCommand(openEnvelope(entry.data).command);
  return command.kind === "end-lease" ? command.lease : undefined;
}
