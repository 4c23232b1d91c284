/** Changes of the cluster. Each says first what it will do, and what the next failure would then mean. */
import type { VNode } from "preact";
import { standingText } from "../cluster/health.ts";
import { RoleBadge } from "../cluster/member-table.tsx";
import { Outsiders, Removed } from "../cluster/outsiders.tsx";
import { useCluster } from "../cluster/use-cluster.ts";
import { Hint, Lacks, Panel, Show, Table } from "../parts/blocks.tsx";
import { NEEDS_TOKEN, useSession } from "../parts/session.ts";
import { Backups } from "./backups.tsx";
import { Add, MemberChanges } from "./member-changes.tsx";

export function OperationsPage(): VNode {
  const { has } = useSession();
  const lacking = (["cluster:operate", "cluster:view"] as const).find((right) => !has(right));
  const backups = (
    <Panel title="Backups">
      {has("backup") ? <Backups /> : <Lacks right="backup" what="Downloading a backup" />}
    </Panel>
  );
  if (lacking === undefined) return <Members backups={backups} />;
  return (
    <>
      <Panel title="Members">
        <Lacks right={lacking} what="Changing the members" />
      </Panel>
      {backups}
    </>
  );
}

function Members({ backups }: { readonly backups: VNode }): VNode {
  const live = useCluster();
  if (live.value?.isRemoved) return <Removed state={live.value} />;
  if (live.value && live.value.cluster.clusterId === undefined)
    return (
      <Panel title="Members">
        <Hint>
          This node belongs to no cluster yet. To add it to one, open this page at a member.
        </Hint>
      </Panel>
    );
  const state = live.value;
  return (
    <>
      <Panel title="Members">
        <Show live={live}>
          {(shown) => (
            <>
              <Table
                label="Members, and what can be done with each"
                columns={["Node", "Role", "Address", "Changes#"]}
              >
                {shown.members.map((member) => (
                  <tr key={member.key}>
                    <th scope="row">{member.id}</th>
                    <td>
                      <RoleBadge member={member} />
                      {member.isStandby && " standby"}
                    </td>
                    <td class="code">{member.apiAddress}</td>
                    <td>
                      <MemberChanges member={member} state={shown} live={live} />
                    </td>
                  </tr>
                ))}
              </Table>
              <Hint>
                {standingText(shown.cluster, shown.members)} To add a member, start it with{" "}
                <code>
                  caucus node --id N --seed HOST:PORT{NEEDS_TOKEN && " --secret-file FILE"}
                </code>
                . If it waits, it appears here.
              </Hint>
            </>
          )}
        </Show>
      </Panel>
      {state && (
        <Outsiders
          state={state}
          actionFor={(node) => <Add node={node} state={state} live={live} />}
        />
      )}
      {backups}
    </>
  );
}
