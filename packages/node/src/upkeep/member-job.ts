import { AS_MEMBER, type Command, encodeCommand } from "@caucus/kv";
import type { NodeCalls } from "@caucus/rpc";
import type { DiskSpace } from "@caucus/storage";
import type { GossipedNode } from "../api/gossip-service.ts";
import type { LeaderRouting } from "../replica/leader-routing.ts";
import type { RaftMember } from "../replica/raft-member.ts";
import type { AppliedWaits } from "../requests/applied-waits.ts";
import type { WriteOutcome } from "../requests/write-reply.ts";
import type { WriteRouter } from "../requests/write-router.ts";
import type { NodeContext } from "../runtime/node-context.ts";
import type { NodeTransport } from "../runtime/node-rpc.ts";
import type { LeaderTime } from "./time/leader-time.ts";

const WRITE_TIMEOUT_MS = 5_000;

/** Work that a member does in the background. `assembly/active-member.ts` lists all jobs. */
export interface MemberJob {
  /** Called when Raft starts, and ends once `signal` is aborted. If it rejects, the node ends. */
  run(): Promise<void>;
  /** A problem that does not keep the node from working, for `/readyz` and explanations. */
  readonly warning?: string | undefined;
}

/** What every job of a member is given. */
export interface MemberContext extends NodeContext {
  readonly raft: RaftMember;
  readonly transport: NodeTransport;
  readonly routing: LeaderRouting;
  readonly applied: AppliedWaits;
  readonly writes: Pick<WriteRouter, "submit">;
  readonly time: Pick<LeaderTime, "stamps">;
  /** Undefined if this node stores nothing on a disk. It may still lead others that do. */
  readonly space: DiskSpace | undefined;
  /** A member heard from within this time counts as reachable, in ms. */
  readonly reachableMs: number;
  /** Addresses that the operator listed. */
  readonly join: readonly string[];
  /** All nodes that gossip knows; empty if this node does not gossip. */
  readonly gossip: () => readonly GossipedNode[];
  /** For the metrics. */
  readonly measuredRoundTrip?: (label: number, tookMs: number) => void;
  /** N74: also notices if an answer says that this node's cluster has ended. */
  readonly identify: NodeCalls["identify"];
}

/** Writes in the member's own name. Without `forward`, it fails unless this node leads. */
export function submitAsMember(
  { clock, writes }: Pick<MemberContext, "clock" | "writes">,
  command: Command,
  forward = false,
): Promise<WriteOutcome> {
  const data = encodeCommand(command);
  const deadlineMs = clock.monotonicMs() + WRITE_TIMEOUT_MS;
  return new Promise((done) =>
    writes.submit({ data, principal: AS_MEMBER, deadlineMs, forward }, done),
  );
}
