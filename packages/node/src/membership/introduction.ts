import type { ClusterId, Member } from "@caucus/raft";
import type { NodeCalls, ReceiptBook } from "@caucus/rpc";
import type { NodeContext } from "../runtime/node-context.ts";

/** Delay before a member that did not answer is asked again, in ms. */
const ASK_AGAIN_MS = 50;

export interface IntroductionParts extends NodeContext {
  readonly cluster: ClusterId;
  /** The other members, according to the local log. */
  readonly members: readonly Member[];
  /** How long to wait for members that do not answer, in ms. */
  readonly limitMs: number;
  readonly identify: NodeCalls["identify"];
  readonly receipts: Pick<ReceiptBook, "learn">;
}

/**
 * Runs when a member restarts, before it votes or acknowledges anything. Asks every other member
 * what it knows about each member's disk (see `ReceiptBook`). If the local disk is an old copy, the
 * node finds out here, before it is given a new receipt. A node that was away also learns of the
 * receipts issued in the meantime.
 */
export async function introduce(parts: IntroductionParts): Promise<void> {
  const { clock, cluster, identify, limitMs, members, receipts, signal, sleep } = parts;
  const endMs = clock.monotonicMs() + limitMs;
  const ask = async ({ key, rpcAddress }: Member): Promise<void> => {
    while (!signal.aborted) {
      const leftMs = endMs - clock.monotonicMs();
      if (leftMs <= 0) return;
      const answer = await identify(rpcAddress, leftMs).catch(() => undefined);
      if (answer?.member.key === key && answer.cluster === cluster) {
        await receipts.learn(answer.receipts);
        return;
      }
      await sleep(ASK_AGAIN_MS);
    }
  };
  await Promise.all(members.map(ask));
}
