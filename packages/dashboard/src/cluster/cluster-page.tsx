/** At a glance: whether the cluster is well, who is in it, how busy it is, and what has happened. */
import type { KnownMember } from "@caucus/client";
import type { VNode } from "preact";
import { Facts, Hint, Lacks, Panel, Show } from "../parts/blocks.tsx";
import { LongList } from "../parts/long-list.tsx";
import { markedText } from "../parts/marks.ts";
import { useSession } from "../parts/session.ts";
import { every, useLive } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";
import { moment, number, sentence } from "../parts/words.ts";
import { findingsOf, type Member, toleranceText, verdictOf } from "./health.ts";
import { GossipBadge, MemberTable } from "./member-table.tsx";
import { Picture } from "./picture.tsx";
import { Plot } from "./plot.tsx";
import { CLUSTER_EVERY_MS, type ClusterState, useCluster } from "./use-cluster.ts";

const EVENTS_SHOWN = 8;

export function ClusterPage(): VNode {
  if (useSession().rights.has("cluster:view")) return <Overview />;
  return (
    <Panel title="Cluster">
      <Lacks right="cluster:view" what="Seeing the cluster" />
    </Panel>
  );
}

function Overview(): VNode {
  const { client, rights } = useSession();
  const live = useCluster();
  const { value: { known = [], reasons = [] } = {} } = useLive(
    async (signal) => ({
      known: rights.has("gossip:read") ? await client.members({ signal }) : [],
      reasons: (await client.health(location.origin, { signal })).reasons,
    }),
    every(CLUSTER_EVERY_MS),
    [],
  );
  // An agent that has just started does not know yet who has a role.
  const memberIds = new Set(live.value?.members.map(({ id }) => String(id)));
  const agents = known
    .filter(({ id, role }) => role === undefined && !memberIds.has(id))
    .sort((a, b) => Number(a.state === "live") - Number(b.state === "live"));
  // An agent explains at length that it is one.
  const own = reasons.filter(
    (text) =>
      !/^(this node was started without --id|requests for the cluster are passed on)/.test(text),
  );
  return (
    <Show live={live}>
      {(state) => (
        <>
          <Summary state={state} own={own} />
          <Panel title="Members">
            <div class="members">
              <Picture members={state.members} agents={agents} />
              <MemberTable members={state.members} known={known} />
            </div>
          </Panel>
          <div class="plots">
            <Plot title="Writes" unit="a second" points={state.points} of="writes" />
            <Plot title="Linearizable reads" unit="a second" points={state.points} of="reads" />
            <Plot title="Commit latency" unit="ms" points={state.points} of="commitMs" />
            <Plot title="Sync latency" unit="ms" points={state.points} of="syncMs" />
          </div>
          <div class="halves">
            <Events members={state.members} />
            <Agents agents={agents} />
          </div>
        </>
      )}
    </Show>
  );
}

function Summary({
  own,
  state,
}: {
  readonly state: ClusterState;
  readonly own: readonly string[];
}): VNode {
  const { cluster, explanation, members } = state;
  const [leads = "", ...warnings] = explanation.leader;
  const findings = findingsOf(members, [
    ...warnings,
    ...explanation.voters,
    ...explanation.upgrade.slice(1),
    ...own,
  ]);
  const { title, tone } = verdictOf(cluster, members, findings);
  const voters = members.filter(({ role }) => role === "voter");
  const facts = {
    Voters: `${voters.filter(({ answers }) => answers).length} of ${voters.length}`,
    Term: number(cluster.term),
    Revision: number(cluster.revision),
    "State level": cluster.stateLevel,
  };
  return (
    <section class={`panel verdict ${tone}`}>
      <div role="status">
        <h2>{title}</h2>
        <p>
          {voters.length > 0 && toleranceText(members)} {leads && sentence(leads)}
        </p>
      </div>
      <Facts of={facts} />
      {findings.length > 0 && (
        <ul class="findings" aria-label="Warnings">
          {findings.map((text) => (
            <li key={text}>{visible(sentence(text))}</li>
          ))}
        </ul>
      )}
    </section>
  );
}

/** Each member remembers what it has seen since its start. The first to have seen something dates it. */
function Events({ members }: { readonly members: readonly Member[] }): VNode {
  const all = members
    .flatMap(({ report }) =>
      (report?.events ?? []).map((event, _at, seen) => {
        // The same text can recur. Members have started at different times, so recurrences are counted from the newest.
        const later = seen.filter(({ atMs, text }) => text === event.text && atMs > event.atMs);
        return { ...event, id: `${later.length} ${event.text}` };
      }),
    )
    .sort((a, b) => b.atMs - a.atMs);
  const events = [...new Map(all.map((event) => [event.id, event])).values()].sort(
    (a, b) => b.atMs - a.atMs,
  );
  return (
    <Panel title="Elections and changes of members">
      {events.length === 0 && <Hint>None since the members started.</Hint>}
      <ol class="events">
        {events.slice(0, EVENTS_SHOWN).map(({ atMs, id, text }) => (
          <li key={id}>
            <time>{moment(atMs)}</time> <span>{visible(sentence(text))}</span>
          </li>
        ))}
      </ol>
    </Panel>
  );
}

function Agents({ agents }: { readonly agents: readonly KnownMember[] }): VNode {
  const live = agents.filter(({ state }) => state === "live").length;
  return (
    <Panel
      title="Agents"
      actions={agents.length > 0 && `${number(live)} of ${number(agents.length)} live`}
    >
      {agents.length === 0 ? (
        <Hint>
          None. <code>caucus node --seed HOST:PORT</code> starts one, which serves the programs of
          its machine.
        </Hint>
      ) : (
        <div class="short">
          <LongList label="Agents" items={agents} keyOf={({ id }) => id} isPlain>
            {({ apiAddress = "", id, registryName = id, state, version = "" }) => (
              <div class="row">
                <span class="name">{visible(registryName)}</span>
                {registryName !== id && (
                  <span class="faint gossip-name" title={`In gossip: ${markedText(id)}`}>
                    {visible(id)}
                  </span>
                )}
                <span class="code faint">{visible(apiAddress)}</span>
                <span class="faint">{visible(version)}</span>
                <GossipBadge state={state} />
              </div>
            )}
          </LongList>
        </div>
      )}
    </Panel>
  );
}
