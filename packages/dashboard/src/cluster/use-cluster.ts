import type { ClusterView, Explanation } from "@caucus/client";
import { useSession } from "../parts/session.ts";
import { every, type Live, useLive } from "../parts/use-live.ts";
import { type Member, membersOf } from "./health.ts";
import { type Point, pointBetween, type Reading, withPoint } from "./samples.ts";

export const CLUSTER_EVERY_MS = 2_000;

export interface ClusterState {
  readonly cluster: ClusterView;
  readonly members: readonly Member[];
  readonly explanation: Explanation;
  readonly points: readonly Point[];
}

/** Outlasts a visit to another page. */
let last: { cluster: string | undefined; reading: Reading; points: readonly Point[] } | undefined;

/** Takes the right `cluster:view`. */
export function useCluster(): Live<ClusterState> {
  const { client } = useSession();
  const load = async (signal: AbortSignal): Promise<ClusterState> => {
    const call = { signal };
    const [cluster, reports, explanation] = await Promise.all([
      client.cluster(call),
      client.reports(call),
      client.explain(call),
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
    };
  };
  return useLive(load, every(CLUSTER_EVERY_MS), []);
}
