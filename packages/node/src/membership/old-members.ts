/** N57: members name their release from 0.10.0 on. That of an earlier one follows from what its build knows. */
import { CaucusError } from "@caucus/base";
import type { MemberKey } from "@caucus/raft";
import type { Identity, JoinRequest, NodeCalls, PeerReleases } from "@caucus/rpc";
import { askMember } from "../admin/ask-member.ts";
import type { MemberContext } from "../upkeep/member-job.ts";

const LIMITS = { beginWithinMs: 1_000, timeoutMs: 1_000 } as const;
/** The newest state level that 0.9.0 knows. */
const LAST_UNNAMED_LEVEL = 14;

function releaseOfBuild(knownLevel: number): string {
  if (knownLevel >= LAST_UNNAMED_LEVEL) return "0.9.0";
  return knownLevel === LAST_UNNAMED_LEVEL - 1 ? "0.8.0" : "0.7.0 or earlier";
}

/** An identity has the level at which a node is held. Only its warning of the hold says what it knows. */
export async function findRelease(
  calls: NodeCalls,
  key: MemberKey,
  rpcAddress: string,
): Promise<string | undefined> {
  const { member, release, stateLevel } = await calls.identify(rpcAddress, LIMITS.timeoutMs);
  if (member.key !== key) return undefined;
  if (release !== undefined || stateLevel >= LAST_UNNAMED_LEVEL)
    return release ?? releaseOfBuild(stateLevel);
  const warnings = await askMember(
    calls,
    { ...member, rpcAddress },
    "report-member",
    { key },
    LIMITS,
  ).then(
    ({ result }) => result.warnings,
    // Members of `startRaft` make no reports, and are never held.
    (thrown) => (CaucusError.from(thrown).code === "unsupported" ? [] : Promise.reject(thrown)),
  );
  const hold = warnings.find((warning) => warning.startsWith("--hold-state-level "));
  if (hold === undefined) return releaseOfBuild(stateLevel);
  return releaseOfBuild(Number(/features of level (\d+)/.exec(hold)?.[1] ?? LAST_UNNAMED_LEVEL));
}

/** Why the node that has answered at `address` is too old. */
export async function objectionToNode(
  releases: PeerReleases,
  { member: { key, label }, release = "" }: Identity,
  address: string,
): Promise<string | undefined> {
  return releases.judge(`node ${label}`, key, await releases.releaseOf(key, release, address));
}

/** Why the node that asks to join is too old. The level in its request is never a held one. */
export function objectionToJoiner(
  releases: PeerReleases,
  { member, release, stateLevel }: JoinRequest,
): string | undefined {
  return releases.judge(`node ${member.label}`, member.key, release ?? releaseOfBuild(stateLevel));
}

/** Names the members that are cut off for their age, for `/readyz` and the doctor. */
export function oldMemberWarnings({
  raft,
  releases,
}: Pick<MemberContext, "raft" | "releases">): readonly string[] {
  const { members } = raft.configuration();
  return members.flatMap(({ key, label }) => releases.lastRefusal(`node ${label}`, key) ?? []);
}
