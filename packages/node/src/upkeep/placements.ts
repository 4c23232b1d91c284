/** Brings the zones and standbys that members name into the replicated state. */
import { type Placement, readPlacements, readStateLevel, STATE_LEVEL } from "@caucus/kv";
import type { MemberKey } from "@caucus/raft";
import { type MemberContext, submitAsMember } from "./member-job.ts";

const NOWHERE: Placement = { zone: "", isStandby: false };

/**
 * Returns undefined if there is nothing to record, or the state level does not allow it yet. Otherwise,
 * resolves with why it has failed, if it has.
 */
export function recordPlacement(
  context: Pick<MemberContext, "clock" | "state" | "writes">,
  member: MemberKey,
  { isStandby, zone }: Placement = NOWHERE,
): Promise<string | undefined> | undefined {
  const recorded = readPlacements(context.state).get(member) ?? NOWHERE;
  if (recorded.zone === zone && recorded.isStandby === isStandby) return undefined;
  if (readStateLevel(context.state) < STATE_LEVEL.zones) return undefined;
  return submitAsMember(context, { kind: "set-placement", member, zone, isStandby }, true).then(
    (outcome) => (outcome.kind === "failed" ? outcome.error.message : undefined),
  );
}
