/**
 * Uses a watch to decide what became of the writes that were never answered. Otherwise the search for
 * an order must try each of them in every place, and an outage leaves dozens of them on one key.
 *
 * This only makes the check stricter: an order that explains the result also explains the history
 * that the clients recorded.
 */
import assert from "node:assert/strict";
import { writtenRevision } from "../src/raft/checkers/client-checker.ts";
import type { ClientOperation, OperationOutput } from "../src/raft/client-history.ts";

/** A new cluster is at revision 1. */
const FIRST_REVISION = 2;

/**
 * Gives each unanswered write that the watch has shown its revision, and drops the others. `events`
 * has the only event of each revision, as `key=value` or, for a deletion, `key`.
 *
 * @throws AssertionError if the events are not exactly the writes of the clients
 */
export function withWatchedOutcomes(
  operations: readonly ClientOperation[],
  events: readonly string[],
): readonly ClientOperation[] {
  const unexplained = new Map(events.map((event, index) => [index + FIRST_REVISION, event]));
  const known = operations.filter(({ output }) => output !== undefined);
  for (const operation of known) {
    const revision = writtenRevision(operation);
    if (revision === undefined) continue;
    assert.equal(
      unexplained.get(revision),
      eventOf(operation),
      `the event of revision ${revision}`,
    );
    unexplained.delete(revision);
  }
  const unanswered = new Set(operations.filter(({ output }) => output === undefined));
  for (const [revision, event] of unexplained) {
    // Deletions of one key look alike. The earliest request fits wherever a later one does.
    const write = [...unanswered].find((operation) => eventOf(operation) === event);
    assert.ok(write !== undefined, `no client has written ${event} at revision ${revision}`);
    unanswered.delete(write);
    known.push({ ...write, output: outputOf(write, revision), returned: Number.MAX_SAFE_INTEGER });
  }
  return known.sort((a, b) => a.invoked - b.invoked);
}

function eventOf({ input, key }: ClientOperation): string | undefined {
  if (input.kind === "get") return undefined;
  return input.kind === "delete" ? key : `${key}=${input.value}`;
}

function outputOf({ input }: ClientOperation, revision: number): OperationOutput {
  if (input.kind === "delete") return { kind: "delete", revision, count: 1 };
  if (input.kind !== "compare-and-set") return { kind: "put", revision };
  const current = { value: input.value, version: input.expectedVersion + 1, modRevision: revision };
  return { kind: input.kind, revision, succeeded: true, current };
}
