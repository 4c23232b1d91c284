/**
 * Decides how a leader answers a node that asks to join (docs/design/membership.md). Pure: it looks at
 * one `AutopilotState`, and `JoinHandler` carries out the decision. Every change names the
 * configuration that it is based on, so the Raft core refuses a decision that is out of date.
 */
import {
  isJoint,
  type LogIndex,
  type Member,
  type MemberKey,
  type MembershipChange,
  memberOf,
} from "@caucus/raft";
import type { JoinReply, JoinRequest } from "@caucus/rpc";
import type { JoinLimits } from "./autopilot-options.ts";
import { type AutopilotState, awayMs } from "./autopilot-state.ts";
import {
  addLearner,
  type DecidedChange,
  describeMember,
  recordMember,
} from "./membership-changes.ts";

export type JoinDecision =
  | { readonly kind: "reply"; readonly reply: JoinReply }
  /**
   * Other members hold the label: ask each of them at its address, then replace them or refuse the
   * newcomer.
   */
  | {
      readonly kind: "ask-holders";
      readonly holders: readonly Member[];
      /** The change to make if none of the holders is alive. */
      readonly takeOver: MembershipChange;
      /**
       * Whether the holders have been silent for long enough to be replaced.
       * `over`: yes.
       * `if-displaced`: only if the newcomer answers at their addresses, which proves that they are
       * gone.
       * `needed`: no; the newcomer gets `wait` as its answer.
       */
      readonly timeout: "over" | "if-displaced" | "needed";
      readonly wait: string;
    }
  | ({ readonly kind: "change" } & DecidedChange);

/** Applies N7 to N9, N23 and N36. */
export function decideJoin(
  state: AutopilotState,
  request: JoinRequest,
  suspectIndex: LogIndex,
  limits: JoinLimits,
): JoinDecision {
  const { key } = request.member;
  if (request.cluster !== state.cluster) {
    // The request is for another cluster. Perhaps this node has taken over the address of one of
    // that cluster's members. "Not leader" makes the newcomer ask elsewhere, instead of giving up.
    return { kind: "reply", reply: { kind: "not-leader", leader: undefined } };
  }
  if (state.configuration.removed.includes(key)) {
    // The node would take `removed` as final, but an uncommitted removal may still be undone.
    if (!state.isSettled) return busy();
    const message = `key ${key} was removed from the cluster and can't return`;
    return { kind: "reply", reply: { kind: "removed", message } };
  }
  const objection = objectionToBuild(request.stateLevel, state.stateLevel);
  if (objection !== undefined) return refused(objection);
  const known = memberOf(state.configuration, key);
  return known === undefined
    ? decideNewcomer(state, request, limits)
    : decideKnown(state, request, suspectIndex, known);
}

/** N56: why a node's build can't handle the state of this cluster; undefined if it can. */
export function objectionToBuild(known: number, needed: number): string | undefined {
  if (known >= needed) return undefined;
  return `its build knows only state levels up to ${known}, but the cluster has state level ${needed}: start it with a newer build`;
}

function decideKnown(
  state: AutopilotState,
  request: JoinRequest,
  suspectIndex: LogIndex,
  known: Member,
): JoinDecision {
  const { member } = request;
  if (member.label !== known.label) {
    return refused(`key ${member.key} belongs to label ${known.label}, not ${member.label}`);
  }
  if (request.lastIndex < suspectIndex) {
    return refused(
      `key ${member.key} acknowledged entry ${suspectIndex}, but its log ends at ` +
        `${request.lastIndex}: its disk has lost data or was restored from a copy; ` +
        "run caucus rejoin --discard-data, so that it copies the data of the others",
    );
  }
  // The member may have acknowledged more entries since it sent this request. Its next request
  // shows whether its log is really shorter.
  if (request.lastIndex < acknowledgedIndex(state, member.key)) {
    return { kind: "reply", reply: { kind: "wait", message: "the leader is comparing its log" } };
  }
  if (member.rpcAddress !== known.rpcAddress || member.apiAddress !== known.apiAddress) {
    if (!canChange(state)) return busy();
    return {
      kind: "change",
      change: recordMember(state.configuration, state.configurationIndex, member),
      summary: `${describeMember(member)} has a new address`,
      reason:
        member.rpcAddress === known.rpcAddress
          ? `its API has moved from ${known.apiAddress} to ${member.apiAddress}`
          : `it has moved from ${known.rpcAddress}`,
    };
  }
  return { kind: "reply", reply: { kind: "member" } };
}

function decideNewcomer(
  state: AutopilotState,
  request: JoinRequest,
  limits: JoinLimits,
): JoinDecision {
  const { member } = request;
  const objection = objectionTo(state, request);
  if (objection !== undefined)
    return { kind: "reply", reply: { kind: "wait", message: objection } };
  if (!canChange(state)) return busy();
  const holders = state.configuration.members.filter((other) => other.label === member.label);
  const change = addLearner(state.configuration, state.configurationIndex, member);
  if (holders.length === 0) {
    const reason = request.isDiscovered ? "it found the cluster by gossip" : "it was told to join";
    const summary = `${describeMember(member)} becomes a learner`;
    return { kind: "change", change, summary, reason };
  }
  const leader = holders.find((holder) => holder.key === state.self);
  if (leader !== undefined) {
    return refused(`label ${member.label} is in use by ${describeMember(leader)}, which is alive`);
  }
  const silentMs = Math.min(...holders.map((holder) => awayMs(state, holder.key) ?? 0));
  return {
    kind: "ask-holders",
    holders,
    takeOver: change,
    timeout: timeoutAfter(silentMs, limits),
    // The text omits the elapsed time, because the waiting node logs every new message.
    wait:
      `label ${member.label} belongs to ${holders.map(describeMember).join(" and ")}; ` +
      `a node with a new key takes over after ${limits.replaceAfterMs} ms of silence`,
  };
}

function timeoutAfter(
  silentMs: number,
  { reachableMs, replaceAfterMs }: JoinLimits,
): "over" | "if-displaced" | "needed" {
  if (silentMs >= replaceAfterMs) return "over";
  return silentMs >= reachableMs ? "if-displaced" : "needed";
}

/** N36: why the replicated policy keeps a newcomer out; undefined if it may join. */
function objectionTo(
  { configuration, policy }: AutopilotState,
  { member: { label }, isDiscovered }: JoinRequest,
): string | undefined {
  if (isDiscovered && !policy.automatic) {
    return `automatic membership is off in this cluster; add the node with caucus cluster add ${label}`;
  }
  const isHeld = configuration.members.some((other) => other.label === label);
  if (isHeld || !policy.paused.includes(label)) return undefined;
  return `an operator has removed label ${label}; add the node with caucus cluster add ${label}, or let autopilot do so with caucus cluster policy --readmit ${label}`;
}

/** The last log index that the leader knows to be durable on the member. */
export function acknowledgedIndex(state: AutopilotState, key: MemberKey): LogIndex {
  return state.peers.find((peer) => peer.key === key)?.matchIndex ?? 0;
}

function canChange(state: AutopilotState): boolean {
  return state.isSettled && !isJoint(state.configuration);
}

function busy(): JoinDecision {
  return {
    kind: "reply",
    reply: { kind: "wait", message: "a membership change or an election is in progress" },
  };
}

function refused(message: string): JoinDecision {
  return { kind: "reply", reply: { kind: "refused", message } };
}
