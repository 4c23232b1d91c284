/** One attempt of a follower to have the leader make a write. */

import { CaucusError } from "@caucus/base";
import type { CommandResult } from "@caucus/kv";
import type { Member } from "@caucus/raft";
import type { ForwardedWrite, NodeCalls } from "@caucus/rpc";
import type { AppliedResults } from "../replica/applied-results.ts";
import type { NodeContext } from "../runtime/node-context.ts";
import type { AppliedWaits } from "./applied-waits.ts";
import {
  type Attempt,
  attemptOf,
  decodeReply,
  type LeaderReply,
  replyOfOwnApply,
} from "./write-reply.ts";

/** Limit on writes that the leader has applied but this node has not applied yet. */
const UNSEEN_MAX = 4_096;

export interface ForwardParts extends Pick<NodeContext, "clock"> {
  readonly calls: Pick<NodeCalls, "forward">;
  readonly applied: AppliedWaits;
  /** Defined while this follower commits by itself. */
  readonly ownResults?: () => AppliedResults<CommandResult> | undefined;
}

/**
 * N50: the client gets its reply only once this node has applied the write too. N330: a follower that commits by
 * itself may do so before the leader, and then answers with its own result.
 */
export function forwardWrite(
  { applied, calls, clock, ownResults }: ForwardParts,
  write: Pick<ForwardedWrite, "data" | "principal"> & { readonly deadlineMs: number },
  leader: Member,
  done: (attempt: Attempt) => void,
): void {
  const { data, deadlineMs, principal } = write;
  const timeoutMs = deadlineMs - clock.monotonicMs();
  if (timeoutMs <= 0) {
    done(attemptOf({ kind: "refused", reason: "late" }, leader.label));
    return;
  }
  if (applied.size >= UNSEEN_MAX) {
    const limit = `${UNSEEN_MAX} writes are already waiting until this node has applied them`;
    done({ kind: "failed", error: CaucusError.overloaded(limit, { outcome: "not_applied" }) });
    return;
  }
  const results = ownResults?.();
  const wait = results?.open();
  let isAnswered = false;
  const end = (answer: LeaderReply): void => {
    if (isAnswered) return;
    isAnswered = true;
    if (wait !== undefined) results?.close(wait);
    done(attemptOf(answer, leader.label));
  };
  const appended: ForwardedWrite["appended"] =
    wait &&
    ((index, term, release) =>
      results?.find(wait, index, (found) => {
        if (found === undefined) return;
        // T41: the leader's reply is a round trip away, and the client's next write needs the place now.
        release?.();
        end(replyOfOwnApply(index, term, found));
      }));
  calls.forward(leader.rpcAddress, { appended, data, principal, timeoutMs }, (reply) => {
    if (isAnswered) return;
    const answer = decodeReply(reply);
    if (answer.kind === "applied") applied.wait(answer.index, deadlineMs, () => end(answer));
    else end(answer);
  });
}
