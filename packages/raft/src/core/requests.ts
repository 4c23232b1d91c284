/** What only a leader does when it is asked, and why it may refuse. */
import { isJoint, isVoter } from "./configuration.ts";
import type { LogIndex, MemberKey, Term } from "./identity.ts";
import { type MembershipChange, planChange } from "./membership/plan-change.ts";
import type { RaftState } from "./raft-state.ts";
import { hasCommittedInTerm } from "./replication/replicate.ts";
import { appendAsLeader, appendConfiguration } from "./roles/leader.ts";
import { bestTransferee, startTransfer } from "./roles/transfer.ts";

export type ProposalRefusal =
  | { readonly kind: "not-leader"; readonly leader: MemberKey | undefined }
  | { readonly kind: "overloaded"; readonly limit: string }
  | { readonly kind: "transferring" };

export type Appended = { readonly kind: "appended"; readonly index: LogIndex; readonly term: Term };

export type ChangeRefused =
  | ProposalRefusal
  | { readonly kind: "change-in-progress"; readonly index: LogIndex }
  | { readonly kind: "configuration-moved"; readonly index: LogIndex }
  | { readonly kind: "invalid"; readonly message: string };

export type TransferStart =
  | { readonly kind: "started"; readonly target: MemberKey }
  | { readonly kind: "not-leader"; readonly leader: MemberKey | undefined }
  | { readonly kind: "invalid"; readonly message: string };

/** With `isAwaited`, somebody waits on another member until that has applied the entry. */
export function propose(
  raft: RaftState,
  data: Uint8Array,
  isAwaited: boolean,
): Appended | ProposalRefusal {
  const { role } = raft;
  if (role.kind !== "leader") return { kind: "not-leader", leader: raft.leader() };
  if (role.transfer !== undefined) return { kind: "transferring" };
  const { uncommittedBytesMax } = raft.config;
  if (role.unsettledBytes + data.length > uncommittedBytesMax && role.unsettledBytes > 0) {
    return { kind: "overloaded", limit: `${uncommittedBytesMax} uncommitted bytes` };
  }
  const index = appendAsLeader(raft, role, "command", data);
  if (isAwaited) role.pacing.hasten(index);
  return { kind: "appended", index, term: raft.term };
}

/** R8: only one change at a time, and only after a commit in the current term. */
export function changeMembership(
  raft: RaftState,
  change: MembershipChange,
): Appended | ChangeRefused {
  const { role } = raft;
  if (role.kind !== "leader") return { kind: "not-leader", leader: raft.leader() };
  if (role.transfer !== undefined) return { kind: "transferring" };
  const { index, configuration } = raft.configurations.latest();
  const isSettled = index <= raft.log.commitIndex && !isJoint(configuration);
  if (!isSettled || !hasCommittedInTerm(raft, role)) return { kind: "change-in-progress", index };
  const expected = change.expectedConfigurationIndex;
  if (expected !== undefined && expected !== index) return { kind: "configuration-moved", index };
  const planned = planChange(configuration, change);
  if (planned.kind === "invalid") return planned;
  const appended = appendConfiguration(raft, role, planned.configuration);
  return { kind: "appended", index: appended, term: raft.term };
}

/** The default `target` is the available voter with the longest log. */
export function transferLeadership(raft: RaftState, target: MemberKey | undefined): TransferStart {
  const { role } = raft;
  if (role.kind !== "leader") return { kind: "not-leader", leader: raft.leader() };
  const chosen = target ?? bestTransferee(raft, role)?.key;
  if (chosen === undefined) {
    return { kind: "invalid", message: "no other voter is ready to take over leadership" };
  }
  const progress = role.progress.get(chosen);
  if (progress === undefined || !isVoter(raft.configuration(), chosen)) {
    return { kind: "invalid", message: `${chosen} is not a voter` };
  }
  if (chosen === raft.self) return { kind: "invalid", message: "the target is already the leader" };
  const { members: full } = raft.fullDisks;
  if (target !== undefined && full.has(target) && !full.has(raft.self)) {
    return { kind: "invalid", message: "the disk of the target is full" };
  }
  startTransfer(raft, role, progress, "lead-on");
  return { kind: "started", target: chosen };
}
