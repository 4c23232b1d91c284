/** The members on a ring, with lines from the leader, and the agents around them. */
import type { KnownMember } from "@caucus/client";
import type { VNode } from "preact";
import { markedText } from "../parts/marks.ts";
import { counted } from "../parts/words.ts";
import type { Member } from "./health.ts";

const [WIDTH, HEIGHT] = [300, 224];
const AGENTS_MAX = 72;

interface PictureProps {
  readonly members: readonly Member[];
  readonly agents: readonly KnownMember[];
}

function placeOf(at: number, count: number, radius: number, turn = 0): { x: number; y: number } {
  const angle = (2 * Math.PI * (at + turn)) / count - Math.PI / 2;
  return { x: WIDTH / 2 + radius * Math.cos(angle), y: HEIGHT / 2 + radius * Math.sin(angle) };
}

export function Picture({ agents, members }: PictureProps): VNode {
  const placed = members.map((member, at) => ({
    member,
    ...placeOf(at, members.length, members.length === 1 ? 0 : 62),
  }));
  const leader = placed.find(({ member }) => member.isLeader);
  const drawn = agents.slice(0, AGENTS_MAX);
  const led = leader ? `node ${leader.member.id} leads` : "nobody leads";
  const radius = Math.min(22, 160 / members.length);
  return (
    <svg
      class="picture"
      viewBox={`0 0 ${WIDTH} ${HEIGHT}`}
      role="img"
      aria-label={`${counted(members.length, "member")} and ${counted(agents.length, "agent")}; ${led}`}
    >
      {drawn.length > 0 && <circle class="orbit" cx={WIDTH / 2} cy={HEIGHT / 2} r="104" />}
      {drawn.map(({ id, registryName = id, state }, at) => {
        const { x, y } = placeOf(at, drawn.length, 104, 0.5);
        return (
          <circle key={id} class={`agent ${state}`} cx={x} cy={y} r="4">
            <title>{`${markedText(registryName)}: ${state}`}</title>
          </circle>
        );
      })}
      {drawn.length > 0 && (
        <g class="legend">
          <circle class="agent live" cx="18" cy={HEIGHT - 9} r="4" />
          <text x="27" y={HEIGHT - 9}>
            agent
          </text>
        </g>
      )}
      {leader &&
        placed.map(({ member, x, y }) => (
          <line
            key={member.id}
            class={member.answers ? "link" : "link broken"}
            x1={leader.x}
            y1={leader.y}
            x2={x}
            y2={y}
          />
        ))}
      {placed.map(({ member: { answers, id, isLeader, role }, x, y }) => (
        <g key={id} class={`member ${answers ? (isLeader ? "leader" : role) : "silent"}`}>
          <circle cx={x} cy={y} r={radius} />
          <text x={x} y={y}>
            {id}
          </text>
        </g>
      ))}
    </svg>
  );
}
