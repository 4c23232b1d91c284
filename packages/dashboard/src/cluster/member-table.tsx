import type { KnownMember } from "@caucus/client";
import type { VNode } from "preact";
import { Badge, Gauge, Table, type Tone } from "../parts/blocks.tsx";
import { hrefAt } from "../parts/route.ts";
import { visible } from "../parts/visible.tsx";
import { number, size } from "../parts/words.ts";
import type { Member } from "./health.ts";

const GOSSIP_TONES: Readonly<Record<KnownMember["state"], Tone>> = {
  live: "good",
  dead: "bad",
  left: "quiet",
  unknown: "quiet",
};

export function GossipBadge({ state }: Pick<KnownMember, "state">): VNode {
  return <Badge tone={GOSSIP_TONES[state] ?? "quiet"}>{state}</Badge>;
}

export function RoleBadge({
  member: { answers, isLeader, role },
}: {
  readonly member: Member;
}): VNode {
  if (!answers) return <Badge tone="bad">{role}, silent</Badge>;
  return isLeader ? <Badge tone="lead">leader</Badge> : <Badge tone="quiet">{role}</Badge>;
}

interface MemberTableProps {
  readonly members: readonly Member[];
  readonly known: readonly KnownMember[];
}

export function MemberTable({ known, members }: MemberTableProps): VNode {
  // The reports are not of one moment, so a follower's may be ahead of the leader's.
  const latest =
    members.find(({ isLeader }) => isLeader)?.report?.appliedIndex ??
    Math.max(...members.map(({ report }) => report?.appliedIndex ?? 0));
  return (
    <Table
      label="Members and their state"
      columns={["Node", "Role", "Address", "Lag#", "Disk", "Version", "Gossip"]}
    >
      {members.map((member) => {
        const { apiAddress, id, report } = member;
        const { state = "unknown", version = "–" } =
          known.find((node) => node.id === String(id)) ?? {};
        return (
          <tr key={member.key}>
            <th scope="row">{id}</th>
            <td>
              <RoleBadge member={member} />
              {member.isStandby && " standby"}
              {member.zone && <span class="faint"> in {visible(member.zone)}</span>}
            </td>
            <td class="code">
              <a href={hrefAt(apiAddress)} rel="noreferrer">
                {apiAddress}
              </a>
            </td>
            <td class="figure">
              {report ? number(Math.max(0, latest - report.appliedIndex)) : "–"}
            </td>
            <td>{report ? <Disk disk={report.disk} /> : "–"}</td>
            <td>{visible(version)}</td>
            <td>
              <GossipBadge state={state} />
            </td>
          </tr>
        );
      })}
    </Table>
  );
}

function Disk({ disk }: { readonly disk: NonNullable<Member["report"]>["disk"] }): VNode {
  if (disk === undefined) return <>in memory</>;
  const { freeBytes, sizeBytes, state } = disk;
  return (
    <Gauge share={1 - freeBytes / sizeBytes} isBad={state !== "ok"}>
      {size(freeBytes)} free {state !== "ok" && <Badge tone="bad">{state}</Badge>}
    </Gauge>
  );
}
