import type { TransferOutcome } from "@caucus/raft";
import type { RaftMember } from "../replica/raft-member.ts";
import { stretchedMs } from "../runtime/deadlines.ts";
import type { NodeContext } from "../runtime/node-context.ts";

/** How long a stopping leader waits for another member to take over, in ms. */
const HAND_OVER_MS = 2_000;

/** How long to wait until entries appended before the hand-over have been applied here, in ms. */
const APPLY_MS = 500;
const APPLY_POLL_MS = 20;

/**
 * N21: before a leader stops, it hands over leadership, then waits until everything that it has
 * appended is applied and answered. Both waits have a time limit. If the leader is the only voter,
 * it stops without waiting.
 */
export async function handOverLeadership(
  raft: RaftMember,
  { logger, sleep }: Pick<NodeContext, "logger" | "sleep">,
): Promise<void> {
  const { role, configuration, lastIndex } = raft.status();
  if (role !== "leader" || configuration.voters.length < 2) return;
  const limitMs = stretchedMs(HAND_OVER_MS, raft.electionTimeoutMs);
  const outcome = await Promise.race([transfer(raft), sleep(limitMs)]);
  if (outcome?.kind === "transferred") logger.info("handed over leadership");
  else logger.warn("no other node took over leadership", { outcome: outcome?.kind });
  const applyMs = stretchedMs(APPLY_MS, raft.electionTimeoutMs / 2);
  for (let waitedMs = 0; waitedMs < applyMs; waitedMs += APPLY_POLL_MS) {
    if (raft.status().appliedIndex >= lastIndex) return;
    await sleep(APPLY_POLL_MS);
  }
}

function transfer(raft: RaftMember): Promise<TransferOutcome> {
  return new Promise((resolve) => raft.driver.transferLeadership(undefined, resolve));
}
