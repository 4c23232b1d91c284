/** Changes of the cluster. Each says first what it will do, and what the next failure would then mean. */
import type { VNode } from "preact";
import { type Member, spareVoters, toleranceText } from "../cluster/health.ts";
import { RoleBadge } from "../cluster/member-table.tsx";
import { useCluster } from "../cluster/use-cluster.ts";
import { Lacks, Panel, Show, Table } from "../parts/blocks.tsx";
import { Confirm } from "../parts/confirm.tsx";
import { useSession } from "../parts/session.ts";
import { counted } from "../parts/words.ts";
import { Backups } from "./backups.tsx";

const CALL = { timeoutMs: 30_000 } as const;

export function OperationsPage(): VNode {
  const { rights } = useSession();
  const lacking = (["cluster:operate", "cluster:view"] as const).find(
    (right) => !rights.has(right),
  );
  return (
    <>
      <Panel title="Members">
        {lacking ? <Lacks right={lacking} what="Changing the members" /> : <Members />}
      </Panel>
      <Panel title="Backups">
        {rights.has("backup") ? <Backups /> : <Lacks right="backup" what="Downloading a backup" />}
      </Panel>
    </>
  );
}

function Members(): VNode {
  const live = useCluster();
  return (
    <Show live={live}>
      {({ members }) => (
        <>
          <Table
            label="Members, and what can be done with each"
            columns={["Node", "Role", "Address", "Changes#"]}
          >
            {members.map((member) => {
              const change = { member, members, onDone: live.refresh };
              return (
                <tr key={member.id}>
                  <th scope="row">{member.id}</th>
                  <td>
                    <RoleBadge member={member} />
                  </td>
                  <td class="code">{member.apiAddress}</td>
                  <td>
                    <div class="actions">
                      {member.role === "learner" ? (
                        <Promote {...change} />
                      ) : (
                        !member.isLeader && <HandOver {...change} />
                      )}
                      <Remove {...change} />
                    </div>
                  </td>
                </tr>
              );
            })}
          </Table>
          <footer>{toleranceText(members)}</footer>
        </>
      )}
    </Show>
  );
}

interface Change {
  readonly member: Member;
  readonly members: readonly Member[];
  readonly onDone: () => void;
}

function Afterwards({ members }: { readonly members: readonly Member[] }): VNode {
  const voters = members.filter(({ role }) => role === "voter");
  return (
    <p class={spareVoters(members) > 0 ? "notice good" : "notice warn"}>
      Afterwards: {counted(voters.length, "voter")},{" "}
      {voters.filter(({ answers }) => answers).length} answering. {toleranceText(members)}
    </p>
  );
}

function silence({ answers, id }: Member): string | undefined {
  return answers ? undefined : `Node ${id} does not respond. Start it first.`;
}

function HandOver({ member, members, onDone }: Change): VNode {
  const [{ client }, { id }] = [useSession(), member];
  return (
    <Confirm
      label="Make leader"
      question={`Hand leadership to node ${id}?`}
      obstacle={silence(member)}
      act={() => client.transferLeadership(id, CALL).then(onDone)}
    >
      <p>
        The leader brings node {id} up to date, and lets it take over. Writes wait for a moment, and
        none is lost.
      </p>
      <Afterwards members={members} />
    </Confirm>
  );
}

function Promote({ member, members, onDone }: Change): VNode {
  const [{ client }, { id }] = [useSession(), member];
  return (
    <Confirm
      label="Promote"
      question={`Give node ${id} a vote?`}
      obstacle={silence(member)}
      act={() => client.promote(id, CALL).then(onDone)}
    >
      <p>
        Its disk then counts towards a majority, and it can become the leader. The cluster refuses
        this until it has caught up.
      </p>
      <Afterwards
        members={members.map((each) => (each === member ? { ...each, role: "voter" } : each))}
      />
    </Confirm>
  );
}

function Remove({ member, members, onDone }: Change): VNode {
  const [{ client }, { id, isLeader }] = [useSession(), member];
  const rest = members.filter((each) => each !== member);
  const obstacle =
    spareVoters(rest) < 0
      ? `Without node ${id}, too few voters would respond, and writes would stop. Add or start another one first.`
      : undefined;
  return (
    <Confirm
      label="Remove"
      question={`Remove node ${id}?`}
      isGrave
      obstacle={obstacle}
      act={() => client.removeMember(id, CALL).then(onDone)}
    >
      <p>
        It leaves the cluster for good, and serves no more requests: it can come back only with an
        empty data directory.
        {isLeader && " It leads, so the others elect a new leader."}
        {member.apiAddress === location.host && " It serves this page, so go on at another member."}
      </p>
      <Afterwards members={rest} />
    </Confirm>
  );
}
