/** At a glance: whether the cluster is well, who is in it, how busy it is, and what has happened. */
import type { KnownMember } from "@caucus/client";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { Facts, Hint, Lacks, More, Panel, Show } from "../parts/blocks.tsx";
import { LongList } from "../parts/long-list.tsx";
import { markedText } from "../parts/marks.ts";
import { useSession } from "../parts/session.ts";
import { visible } from "../parts/visible.tsx";
import { moment, number, sentence } from "../parts/words.ts";
import { eventsOf } from "./events.ts";
import { findingsOf, type Member, spareVoters, standingText, verdictOf } from "./health.ts";
import { GossipBadge, MemberTable } from "./member-table.tsx";
import { Outsiders, Removed } from "./outsiders.tsx";
import { Picture } from "./picture.tsx";
import { Plot } from "./plot.tsx";
import { type ClusterState, useCluster } from "./use-cluster.ts";

const EVENTS_SHOWN = 8;

export function ClusterPage(): VNode {
  if (useSession().has("cluster:view")) return <Overview />;
  return (
    <Panel title="Cluster">
      <Lacks right="cluster:view" what="Seeing the cluster" />
    </Panel>
  );
}

function Overview(): VNode {
  return (
    <Show live={useCluster()}>
      {(state) => {
        const { known, members, points } = state;
        if (state.isRemoved) return <Removed state={state} />;
        // Only a node that takes part in Raft has an address for it.
        const agents = known
          ?.filter(({ rpcAddress }) => rpcAddress === undefined)
          .sort((a, b) => Number(a.state === "live") - Number(b.state === "live"));
        return (
          <>
            <Summary state={state} />
            <Panel title="Members">
              <div class="members">
                <Picture members={members} agents={agents ?? []} />
                <MemberTable members={members} known={known ?? []} />
              </div>
            </Panel>
            <Outsiders state={state} />
            <div class="plots">
              <Plot title="Writes" unit="a second" points={points} of="writes" />
              <Plot title="Linearizable reads" unit="a second" points={points} of="reads" />
              <Plot title="Commit latency" unit="ms" points={points} of="commitMs" />
              <Plot title="Sync latency" unit="ms" points={points} of="syncMs" />
            </div>
            <div class="halves">
              <Events members={members} />
              {agents && <Agents agents={agents} />}
            </div>
          </>
        );
      }}
    </Show>
  );
}

/** The warnings, and the notes that explain a state which may be meant, such as that of a standby. */
function remarksOf({ cluster, explanation, members, reasons }: ClusterState) {
  // A node that waits gives the same reason in each of these places.
  if (cluster.clusterId === undefined) return { warnings: [], notes: [] };
  // The explanation goes by gossip, which notices a failure later than the reports do.
  const told = explanation.leader
    .slice(1)
    .filter(
      (text) => spareVoters(members) >= 0 || !text.endsWith("an election should follow soon"),
    );
  const isGood = (text: string): boolean => text.startsWith("the cluster survives");
  const general = [
    ...told.filter((text) => !isGood(text)),
    ...members
      .filter(({ answers, role }) => role === "learner" && !answers)
      .map(({ id }) => `learner ${id} does not respond`),
    ...explanation.upgrade.slice(1),
    ...reasons,
  ];
  return {
    warnings: findingsOf(members, general),
    notes: [...told.filter(isGood), ...explanation.voters],
  };
}

function Summary({ state }: { readonly state: ClusterState }): VNode {
  const { cluster, explanation, members } = state;
  const [leads = ""] = explanation.leader;
  const { notes, warnings } = remarksOf(state);
  const findings = [...warnings, ...notes];
  const { title, tone } = verdictOf(cluster, members, warnings);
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
          {voters.length > 0 && standingText(cluster, members)} {leads && sentence(leads)}
        </p>
      </div>
      <Facts of={facts} />
      {findings.length > 0 && (
        <ul class="findings" aria-label="Warnings and notes">
          {findings.map((text) => (
            <li key={text}>{visible(sentence(text))}</li>
          ))}
        </ul>
      )}
    </section>
  );
}

function Events({ members }: { readonly members: readonly Member[] }): VNode {
  const [limit, setLimit] = useState(EVENTS_SHOWN);
  const events = eventsOf(members);
  return (
    <Panel title="Elections and changes of members">
      {events.length === 0 && <Hint>None since the members that respond were started.</Hint>}
      <ol class="events">
        {events.slice(0, limit).map(({ atMs, text }) => (
          <li key={`${atMs} ${text}`}>
            <time>{moment(atMs)}</time> <span>{visible(sentence(text))}</span>
          </li>
        ))}
      </ol>
      {events.length > limit && (
        <More onClick={() => setLimit(events.length)}>These are the latest {limit}.</More>
      )}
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
          This node knows of none. <code>caucus node --seed HOST:PORT</code> starts one, which
          serves the programs of its machine.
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
