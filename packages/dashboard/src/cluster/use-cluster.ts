import type { ClusterView, Explanation, KnownMember } from "@caucus/client";
import { PATIENTLY, useSession } from "../parts/session.ts";
import { every, type Live, useLive } from "../parts/use-live.ts";
import { type Member, membersOf } from "./health.ts";
import { type Point, pointBetween, type Reading, withPoint } from "./samples.ts";

const CLUSTER_EVERY_MS = 2_000;

export interface ClusterState {
  readonly cluster: ClusterView;
  readonly members: readonly Member[];
  readonly explanation: Explanation;
  readonly points: readonly Point[];
  /** Undefined without the right `gossip:read`. */
  readonly known: readonly KnownMember[] | undefined;
  /** What `/readyz` of this node says. */
  readonly reasons: readonly string[];
  readonly isRemoved: boolean;
}

/** Outlasts a visit to another page. */
let last: { cluster: string | undefined; reading: Reading; points: readonly Point[] } | undefined;

/** Takes the right `cluster:view`. */
export function useCluster(): Live<ClusterState> {
  const { client, has } = useSession();
  const load = async (signal: AbortSignal): Promise<ClusterState> => {
    const call = { ...PATIENTLY, signal };
    const [cluster, reports, explanation, { reasons }, known] = await Promise.all([
      client.cluster(call),
      client.reports(call),
      client.explain(call),
      client.health(location.origin, call),
      has("gossip:read") ? client.members(call) : undefined,
    ]);
    const reading = { atMs: Date.now(), reports };
    const before = last?.cluster === cluster.clusterId ? last : undefined;
    // A rate over a moment would be mostly chance.
    if (before === undefined || reading.atMs - before.reading.atMs >= CLUSTER_EVERY_MS / 2) {
      const points = before ? withPoint(before.points, pointBetween(before.reading, reading)) : [];
      last = { cluster: cluster.clusterId, reading, points };
    }
    return {
      cluster,
      members: membersOf(cluster, reports),
      explanation,
      points: last?.points ?? [],
      known,
      // An agent explains at length that it is one.
      reasons: reasons.filter(
        (text) =>
          !/^(this node was started without --id|requests for the cluster are passed on)/.test(
            text,
          ),
      ),
      // A removed node still lists itself: the leader stops sending to it first.
      isRemoved: reasons.some((text) => text.startsWith("this node was permanently removed")),
    };
  };
  return useLive(load, every(CLUSTER_EVERY_MS), []);
}
