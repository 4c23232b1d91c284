import type { Member, MemberKey } from "@caucus/raft";
import type { Identity, NodeCalls } from "../calls/node-calls.ts";

/**
 * Time limit for the reply to `identify`, in ms. A member that takes longer has moved or is away.
 */
const ANSWER_MS = 500;

/** Members that can reach each other are never silent for this long, in ms. */
export const COMPANY_MS = 10_000;

/**
 * T24: whether `holder` may hold receipt `number` from `giver`. Returns false if the holder
 * responds at `address`, its configured address, and lacks the receipt. In that case,
 * another node has used its key.
 */
export async function mayHoldReceipt(
  calls: Pick<NodeCalls, "identify">,
  address: string | undefined,
  holder: MemberKey,
  giver: MemberKey,
  number: number,
): Promise<boolean> {
  if (address === undefined) return true;
  const answer = await answerOfMember(calls, { key: holder, rpcAddress: address });
  return answer === undefined || (answer.receipts[holder]?.[giver] ?? 0) >= number;
}

interface Acquaintance {
  readonly isAlone: boolean;
  readonly isMember: boolean;
  /** Where a member was last met. The configuration of a node that was away may be out of date. */
  readonly addressOf?: (key: MemberKey) => string | undefined;
}

/**
 * T25: whether `caller` may belong to this node's cluster. A removed member must still respond at
 * its old address. A caller that this node does not know must be known to the leader. If no
 * leader responds, any other member will do, because the caller itself may have become the leader
 * while this node was away. `isAlone`: no member has been heard from for COMPANY_MS. Then all
 * members that this node knows may have been replaced, so any caller is accepted unless a leader
 * responds and does not know it.
 */
export async function mayBelong(
  calls: Pick<NodeCalls, "identify">,
  { leader, member, members }: Identity,
  caller: MemberKey,
  acquaintance: Acquaintance,
): Promise<boolean> {
  const { addressOf, isAlone, isMember } = acquaintance;
  if (isMember || members.length === 0) return true;
  const known = members.find(({ key }) => key === caller);
  if (known !== undefined) return (await answerOfMember(calls, known)) !== undefined;
  if (leader?.key === member.key) return false;
  const ask = ({ key, rpcAddress }: Member): Promise<Identity | undefined> =>
    answerOfMember(calls, { key, rpcAddress: addressOf?.(key) ?? rpcAddress });
  const answer = leader && (await ask(leader));
  if (answer !== undefined && answer.leader?.key === leader?.key) return names(answer, caller);
  if (isAlone) return true;
  const others = members.filter(({ key }) => key !== member.key && key !== leader?.key);
  const answers = await Promise.all(others.map(ask));
  return [answer, ...answers].some((one) => one !== undefined && names(one, caller));
}

function names({ members }: Identity, caller: MemberKey): boolean {
  return members.some(({ key }) => key === caller);
}

/** Undefined if no node responds at the member's address, or if a different node does. */
async function answerOfMember(
  calls: Pick<NodeCalls, "identify">,
  { key, rpcAddress }: Pick<Member, "key" | "rpcAddress">,
): Promise<Identity | undefined> {
  const answer = await calls.identify(rpcAddress, ANSWER_MS).catch(() => undefined);
  return answer?.member.key === key ? answer : undefined;
}
