/**
 * The routes of `raft-cluster` for operators. Any node forwards membership changes to the leader.
 * The routes for snapshots act only on the node that receives the request.
 */
import {
  clusterHealthSchema,
  clusterMembersSchema,
  clusterMetricsSchema,
  joinSchema,
  leaveSchema,
  purgeLogSchema,
  snapshotStatusSchema,
  triggerSnapshotSchema,
} from "@caucus/api/dialects/raft-cluster-admin";
import { CaucusError } from "@caucus/base";
import type { ClusterAdministration } from "@caucus/node";
import { checkAddress, checkLabel, ofNode, plain, raftStatus } from "@caucus/server/http";
import type { RouteContext } from "../route-context.ts";
import { voterLabels } from "../routes/cluster/admin.ts";
import { sendHealth } from "../routes/operations/health.ts";
import type { TypedApp } from "../schemas/schema-types.ts";
import { raftClusterMetrics } from "./raft-metrics.ts";

export function registerRaftClusterAdmin(
  app: TypedApp,
  context: RouteContext,
  prefix: string,
): void {
  const { node } = context;
  registerMembership(app, context.administration, prefix);
  registerSnapshots(app, context, prefix);
  if (prefix === "") return;
  app.get(
    `${prefix}/health`,
    ofNode("cluster:view", clusterHealthSchema),
    async (_request, reply) => sendHealth(node, reply),
  );
  app.get(`${prefix}/metrics`, ofNode("metrics", clusterMetricsSchema), async () =>
    raftClusterMetrics(raftStatus(node)),
  );
  app.get(`${prefix}/members`, plain("cluster:view", clusterMembersSchema), async () => {
    const members = raftStatus(node).configuration.members.map(({ label, rpcAddress }) => [
      String(label),
      { node_id: label, endpoint: rpcAddress },
    ]);
    return { success: true, members: Object.fromEntries(members) };
  });
}

function registerMembership(
  app: TypedApp,
  administration: ClusterAdministration,
  prefix: string,
): void {
  app.post(`${prefix}/join`, plain("cluster:operate", joinSchema), async ({ body }) => {
    const label = checkLabel(body.node_id, "node_id");
    const address = checkAddress(body.endpoint, "endpoint");
    await addVoter(administration, label, address, body.force ?? false);
    return { success: true, message: `Node ${label} joined the cluster successfully` };
  });
  app.post(`${prefix}/leave`, plain("cluster:operate", leaveSchema), async ({ body }) => {
    const label = checkLabel(body.node_id, "node_id");
    await administration.removeMember({ label, force: body.force ?? false });
    return { success: true, message: `Node ${label} left the cluster successfully` };
  });
}

/**
 * Adds the node as a learner and makes it a voter once it has caught up. A node that already votes
 * stays as it is.
 */
async function addVoter(
  administration: ClusterAdministration,
  label: number,
  address: string,
  force: boolean,
): Promise<void> {
  const { configuration, index } = await administration.addLearner({ label, address });
  const voters = voterLabels(configuration);
  if (voters.includes(label)) return;
  await administration.changeMembership({
    voters: [...voters, label],
    expectedConfigurationIndex: index,
    force,
  });
}

function registerSnapshots(
  app: TypedApp,
  { administration, node }: RouteContext,
  prefix: string,
): void {
  app.post(
    `${prefix}/trigger_snapshot`,
    ofNode("cluster:operate", triggerSnapshotSchema),
    async () => {
      await administration.purgeLog();
      const { snapshot } = raftStatus(node);
      if (snapshot === undefined) {
        throw new CaucusError(
          "conflict",
          "no applied entry is on disk yet; the next write will change that",
        );
      }
      return { success: true, term: snapshot.term, index: snapshot.index };
    },
  );
  app.post(`${prefix}/purge_log`, ofNode("cluster:operate", purgeLogSchema), async ({ body }) => {
    const limits = [body?.upto, body?.upto_index].filter((limit) => limit !== undefined);
    const index = await administration.purgeLog(
      limits.length === 0 ? undefined : Math.min(...limits),
    );
    return { success: true, message: `Log purged up to index ${index}`, index };
  });
  app.get(`${prefix}/snapshot_status`, ofNode("cluster:view", snapshotStatusSchema), async () => {
    const { snapshot } = raftStatus(node);
    return {
      snapshot_exists: snapshot !== undefined,
      term: snapshot?.term ?? null,
      index: snapshot?.index ?? null,
    };
  });
}
