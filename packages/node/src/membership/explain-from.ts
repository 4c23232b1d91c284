import type { Explanation } from "../api/cluster-administration.ts";
import type { StatusView } from "../replica/node-status.ts";
import type { MemberContext } from "../upkeep/member-job.ts";
import type { Autopilot } from "./autopilot/autopilot.ts";
import { ownDiskLines } from "./autopilot/explanation.ts";

/** Short, because a person is waiting. If the leader does not respond, the explanation says so. */
const EXPLAIN_TIMEOUT_MS = 1_500;

/** The leader's explanation if it gives one, otherwise this node's own. */
export async function explainFrom(
  { self, waitsFor, yields }: StatusView,
  member: (MemberContext & { readonly autopilot: Autopilot }) | undefined,
  askLeader: (question: { readonly key: string }, timeoutMs: number) => Promise<Explanation>,
): Promise<Explanation> {
  if (yields !== undefined) {
    return {
      leader: [yields],
      voters: [],
      departure: ["no cluster would be affected"],
      upgrade: [],
    };
  }
  if (member === undefined) {
    const none = `node ${self.label} belongs to no cluster: ${waitsFor}`;
    return {
      leader: [none],
      voters: [none],
      departure: ["no cluster would be affected"],
      upgrade: [],
    };
  }
  const { route } = member.routing;
  if (route.kind !== "other") return member.autopilot.explain(self.key, false);
  return askLeader({ key: self.key }, EXPLAIN_TIMEOUT_MS)
    .then((told) => ({
      ...told,
      leader: [...told.leader, ...ownDiskLines(member.raft.status())],
    }))
    .catch(() => member.autopilot.explain(self.key, true));
}
