/** What can be done with one node, and what stands against it. */
import { RECOVERY_ADVICE } from "@caucus/base";
import { CaucusError, type Client, type KnownMember } from "@caucus/client";
import type { VNode } from "preact";
import { type Member, spareVoters, standingText, toleranceText } from "../cluster/health.ts";
import type { ClusterState } from "../cluster/use-cluster.ts";
import { causeOf } from "../parts/blocks.tsx";
import { Confirm, type Plan } from "../parts/confirm.tsx";
import { PATIENTLY, useSession } from "../parts/session.ts";
import type { Live } from "../parts/use-live.ts";
import { counted, sentence } from "../parts/words.ts";

interface Scene {
  readonly state: ClusterState;
  readonly live: Live<ClusterState>;
}

interface Change {
  readonly question: string;
  readonly text: string;
  /** The members as they would be. */
  readonly after: readonly Member[];
  readonly obstacle?: string | undefined;
  readonly send: (client: Client) => Promise<unknown>;
}

/** For `catch`. The cluster's refusal offers to force the change, which only the command can. */
function forcedBy(words: string): (thrown: unknown) => never {
  return (thrown) => {
    const error = CaucusError.from(thrown);
    const { code, outcome, reason } = error;
    if (reason !== "no_majority" && reason !== "not_caught_up") throw error;
    const advice = `This page forces nothing, but "caucus cluster ${words} --force" does.`;
    throw new CaucusError(code, `${causeOf(error)} ${advice}`, { outcome });
  };
}

function obstacleOf(
  { cluster, members }: ClusterState,
  { after, obstacle }: Change,
): string | undefined {
  if (spareVoters(members) < 0) {
    const advice = cluster.leader === undefined ? sentence(RECOVERY_ADVICE) : "Try again.";
    return `No change can be made from here. ${standingText(cluster, members)} ${advice}`;
  }
  if (cluster.leader === undefined)
    return "This node knows no leader, so it can't make any change.";
  if (obstacle !== undefined || spareVoters(after) >= 0) return obstacle;
  return "Afterwards, too few voters would respond, and writes would stop. Add or start another one first.";
}

interface OfferProps extends Pick<Scene, "live"> {
  readonly label: string;
  /** False or undefined if it does not apply to these members. */
  readonly changeOf: (members: readonly Member[]) => Change | false | undefined;
}

function Offer({ changeOf, label, live }: OfferProps): VNode {
  const { client } = useSession();
  const plan = async (): Promise<Plan> => {
    const state = await live.loadNow();
    const change = changeOf(state.members);
    if (!change) throw new CaucusError("conflict", "the members have changed meanwhile");
    const { after, question, send, text } = change;
    const voters = after.filter(({ role }) => role === "voter");
    return {
      question,
      obstacle: obstacleOf(state, change),
      body: (
        <>
          <p>{text}</p>
          <p class={spareVoters(after) > 0 ? "notice good" : "notice warn"}>
            Afterwards: {counted(voters.length, "voter")},{" "}
            {voters.filter(({ answers }) => answers).length} answering. {toleranceText(after)}
          </p>
        </>
      ),
      act: () => send(client).then(live.refresh),
    };
  };
  return <Confirm label={label} isGrave={label === "Remove"} plan={plan} />;
}

function changesOf(
  member: Member,
  members: readonly Member[],
): Readonly<Record<string, Change | false>> {
  const { answers, apiAddress, id, isLeader, isStandby, role } = member;
  const silence = answers ? undefined : `Node ${id} does not respond. Start it first.`;
  const withRole = (next: Member["role"]): Member[] =>
    members.map((each) => (each === member ? { ...each, role: next } : each));
  const election = isLeader ? " It leads, so the others elect a new leader." : "";
  return {
    "Make leader": role === "voter" &&
      !isLeader && {
        question: `Hand leadership to node ${id}?`,
        text: `The leader brings node ${id} up to date, and lets it take over. Writes wait for a moment, and none is lost.`,
        after: members,
        obstacle: silence,
        send: (client) => client.transferLeadership(id, PATIENTLY),
      },
    Promote: role === "learner" &&
      !isStandby && {
        question: `Give node ${id} a vote?`,
        text: "Its disk then counts towards a majority, and it can become the leader. The cluster refuses this until it has caught up.",
        after: withRole("voter"),
        obstacle: silence,
        send: (client) => client.promote(id, PATIENTLY).catch(forcedBy(`promote ${id}`)),
      },
    Demote: role === "voter" && {
      question: `Take the vote from node ${id}?`,
      text: `It stays a member, as a learner with all the data, until you promote it.${election}`,
      after: withRole("learner"),
      send: (client) => client.demote(id, PATIENTLY).catch(forcedBy(`demote ${id}`)),
    },
    Remove: {
      question: `Remove node ${id}?`,
      text: `It leaves the cluster for good, and serves no more requests: it can come back only with an empty data directory.${election}${apiAddress === location.host ? " It serves this page, so go on at another member." : ""}`,
      after: members.filter((each) => each !== member),
      send: (client) => client.removeMember(id, PATIENTLY).catch(forcedBy(`remove ${id}`)),
    },
  };
}

export function MemberChanges({
  live,
  member,
  state: { members },
}: Scene & { readonly member: Member }): VNode {
  // The API names a member by its id, so a change might hit the other one.
  if (members.some(({ id, key }) => id === member.id && key !== member.key))
    return <div class="actions">Two members have this id; see caucus cluster explain.</div>;
  const changeIn = (label: string, now: readonly Member[]) => {
    const same = now.find(({ key }) => key === member.key);
    return same && changesOf(same, now)[label];
  };
  return (
    <div class="actions">
      {Object.entries(changesOf(member, members)).map(
        ([label, change]) =>
          change && (
            <Offer key={label} label={label} changeOf={(now) => changeIn(label, now)} live={live} />
          ),
      )}
    </div>
  );
}

export function Add({ live, node, state }: Scene & { readonly node: KnownMember }): VNode {
  const { isRemoved, rpcAddress = "" } = node;
  const id = Number(node.id);
  if (isRemoved)
    return (
      <span>
        Stop it; <code>caucus rejoin --discard-data</code> empties it for a return.
      </span>
    );
  if (!Number.isInteger(id) || state.members.some((member) => member.id === id))
    return <>A member has its id; see caucus cluster explain.</>;
  const changeOf = (after: readonly Member[]): Change => ({
    question: `Add node ${id} at ${rpcAddress}?`,
    text: "It becomes a learner: it gets all the data, and has no vote until it is promoted.",
    after,
    send: (client) => client.addLearner(id, { ...PATIENTLY, rpcAddress }),
  });
  return <Offer label="Add" changeOf={changeOf} live={live} />;
}
