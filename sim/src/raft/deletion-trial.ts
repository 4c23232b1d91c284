import { encodeUtf8 } from "@caucus/base";
import {
  type Command,
  type LeaderStamps,
  prefixEnd,
  readCounters,
  readSpaceUse,
  STATE_LEVEL,
} from "@caucus/kv";
import type { RaftProcess } from "./raft-process.ts";
import type { RaftWorld } from "./raft-world.ts";

const PROPERTY = "K150: Deletions Fit On The Disks";
const PREFIXES = ["~a", "~b"] as const;
const KEYS = 10;
const VALUE_BYTES = 100;
/** Enough for the history of one prefix, but not of two. */
const COPYING_BYTES_MAX = 4_000;
const TIMEOUT_MS = 60_000;

/**
 * Two deletions get the same stamp, and only one fits. The other is repeated while puts are refused,
 * and must compact (K151). `settle` runs the simulation until its argument holds and all is at rest.
 */
export function tryDeletions(
  { counters, inspector, suite }: RaftWorld,
  leader: RaftProcess,
  settle: (hasEnded: () => boolean) => void,
): void {
  if (readCounters(leader.state).level < STATE_LEVEL.diskSpace) return;
  const areApplied = (commands: readonly Command[], limits: Partial<LeaderStamps>): boolean => {
    const outcomes: string[] = [];
    leader.enter(() => {
      for (const command of commands)
        leader.write(command, undefined, TIMEOUT_MS, ({ kind }) => outcomes.push(kind), limits);
    });
    settle(() => outcomes.length === commands.length);
    return suite.violation === undefined && outcomes.every((kind) => kind === "applied");
  };
  const expect = (keys: number): void => {
    const left = [...suite.reference.current.keys()].filter((key) => key.startsWith("~")).length;
    if (left !== keys) suite.report(PROPERTY, `${left} keys are left, not ${keys}`);
    inspector.replaced(leader, leader.state);
  };
  // A stamp limits the sum over all deletions so far.
  const bytesMax = readSpaceUse(leader.state).spentBytes + COPYING_BYTES_MAX;
  const limits = { copyingBytesMax: bytesMax };
  if (!PREFIXES.every((prefix) => areApplied([putsOf(prefix)], {}))) return;
  if (!areApplied(PREFIXES.map(deletionOf), limits)) return;
  expect(KEYS);
  if (!areApplied([deletionOf("~")], { ...limits, compactingBytesMax: bytesMax })) return;
  expect(0);
  counters.add("deletion on full disks");
}

function putsOf(prefix: string): Command {
  const operations = Array.from({ length: KEYS }, (_, at) => ({
    kind: "put" as const,
    key: encodeUtf8(`${prefix}${at}`),
    value: encodeUtf8(`${prefix}${at}`.padEnd(VALUE_BYTES)),
  }));
  return { kind: "batch", operations };
}

function deletionOf(prefix: string): Command {
  const from = encodeUtf8(prefix);
  return { kind: "delete-range", from, to: prefixEnd(from) };
}
