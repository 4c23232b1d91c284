/** Nodes that have an id and are not members: they wait to be added, or were removed. */
import type { KnownMember } from "@caucus/client";
import type { ComponentChildren, VNode } from "preact";
import { Badge, Panel, Table } from "../parts/blocks.tsx";
import { hrefAt } from "../parts/route.ts";
import { visible } from "../parts/visible.tsx";
import { sentence } from "../parts/words.ts";
import type { ClusterState } from "./use-cluster.ts";

interface OutsidersProps {
  readonly state: ClusterState;
  readonly actionFor?: (node: KnownMember) => ComponentChildren;
}

export function Outsiders({ actionFor, state }: OutsidersProps): VNode | null {
  const { cluster, known = [], members } = state;
  // An agent knows no roles, so the addresses tell who is a member.
  const nodes = known.filter(
    ({ rpcAddress, state: liveness }) =>
      rpcAddress !== undefined &&
      liveness === "live" &&
      !members.some((member) => member.rpcAddress === rpcAddress),
  );
  if (nodes.length === 0 || cluster.clusterId === undefined) return null;
  return (
    <Panel title="Nodes that are not members">
      <Table
        label="Nodes that are not members"
        columns={["Node", "State", "Address", ...(actionFor ? ["Changes#"] : [])]}
      >
        {nodes.map((node) => (
          <tr key={node.id}>
            <th scope="row">{visible(node.id)}</th>
            <td>
              <Badge tone={node.isRemoved ? "quiet" : "warn"}>
                {node.isRemoved ? "removed" : "not added"}
              </Badge>
            </td>
            <td class="code">{visible(node.apiAddress ?? "")}</td>
            {actionFor && (
              <td>
                <div class="actions">{actionFor(node)}</div>
              </td>
            )}
          </tr>
        ))}
      </Table>
    </Panel>
  );
}

/** All that a removed node knows of the cluster is old, so it only leads to the members. */
export function Removed({ state: { members, reasons } }: Pick<OutsidersProps, "state">): VNode {
  return (
    <section class="panel verdict warn">
      <div role="status">
        <h2>This node was removed</h2>
        <p>{visible(reasons.map(sentence).join(" "))}</p>
        <p class="links">
          Open one of the members that it knew:
          {members
            .filter(({ isSelf }) => !isSelf)
            .map(({ apiAddress, id, key }) => (
              <a key={key} href={hrefAt(apiAddress)} rel="noreferrer">
                node {id}
              </a>
            ))}
        </p>
      </div>
    </section>
  );
}
