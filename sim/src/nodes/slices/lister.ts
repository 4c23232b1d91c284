/** N360: a client that pages through the same ranges on one node again and again, so that its memory answers. */
import { currentRevision, type KeyRange } from "@caucus/kv";
import type { Dice } from "../../kernel/dice.ts";
import { keyBytes } from "../../raft/client-wire.ts";
import type { NodeProcess } from "../node-process.ts";
import { countOf, pageOf, transactionOf } from "./range-reads.ts";
import type { RangeRequests } from "./range-requests.ts";

const RANGES: readonly KeyRange[] = [
  { from: keyBytes("r/"), to: keyBytes("r0") },
  { from: keyBytes("r/a"), to: keyBytes("r/c") },
];
const TIMEOUT_MS = 1_000;

/** Reads every page at the revision of the first, as Kubernetes does. */
export async function listInPages(
  requests: RangeRequests,
  process: NodeProcess,
  dice: Dice,
): Promise<void> {
  const range = dice.pick(RANGES);
  const limit = dice.pick([2, 3, 100]);
  const options = { timeoutMs: TIMEOUT_MS, consistency: "local" } as const;
  let from: Uint8Array | undefined = range.from;
  // Some lists begin in the past, so that rows arrive which are older than the changes that the node knows.
  const latest = currentRevision(process.stateImage);
  let revision = dice.chance(0.3) ? Math.max(1, latest - dice.integer(4)) : undefined;
  while (from !== undefined) {
    const page = pageOf({ from, to: range.to }, limit, (next) => {
      from = next;
    });
    const reading = await requests.read(process, page, { ...options, revision });
    if (reading instanceof Error) return;
    revision = reading.revision;
  }
  const earlier = Math.max(1, (revision ?? 1) - dice.integer(3));
  const read = dice.pick([countOf(range), pageOf(range, limit, () => {})]);
  await requests.read(process, read, { ...options, revision: earlier });
  await requests.read(process, transactionOf(range), options);
}
