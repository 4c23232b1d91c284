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
import { ABOUT_NODE, checkAddress, checkLabel, raftStatus } from "@caucus/server/internal/http";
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
    { access: "cluster:view", schema: clusterHealthSchema, config: ABOUT_NODE },
    async (_request, reply) => sendHealth(node, reply),
  );
  app.get(
    `${prefix}/metrics`,
    { access: "metrics", schema: clusterMetricsSchema, config: ABOUT_NODE },
    async () => raftClusterMetrics(raftStatus(node)),
  );
  app.get(
    `${prefix}/members`,
    { access: "cluster:view", schema: clusterMembersSchema },
    async () => {
      const members = raftStatus(node).configuration.members.map(({ label, rpcAddress }) => [
        String(label),
        { node_id: label, endpoint: rpcAddress },
      ]);
      return { success: true, members: Object.fromEntries(members) };
    },
  );
}

function registerMembership(
  app: TypedApp,
  administration: ClusterAdministration,
  prefix: string,
): void {
  app.post(
    `${prefix}/join`,
    { access: "cluster:operate", schema: joinSchema },
    async ({ body }) => {
      const label = checkLabel(body.node_id, "node_id");
      const address = checkAddress(body.endpoint, "endpoint");
      await addVoter(administration, label, address, body.force ?? false);
      return { success: true, message: `Node ${label} joined the cluster successfully` };
    },
  );
  app.post(
    `${prefix}/leave`,
    { access: "cluster:operate", schema: leaveSchema },
    async ({ body }) => {
      const label = checkLabel(body.node_id, "node_id");
      await administration.removeMember({ label, force: body.force ?? false });
      return { success: true, message: `Node ${label} left the cluster successfully` };
    },
  );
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
    { access: "cluster:operate", schema: triggerSnapshotSchema, config: ABOUT_NODE },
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
  app.post(
    `${prefix}/purge_log`,
    { access: "cluster:operate", schema: purgeLogSchema, config: ABOUT_NODE },
    async ({ body }) => {
      const limits = [body?.upto, body?.upto_index].filter((limit) => limit !== undefined);
      const index = await administration.purgeLog(
        limits.length === 0 ? undefined : Math.min(...limits),
      );
      return { success: true, message: `Log purged up to index ${index}`, index };
    },
  );
  app.get(
    `${prefix}/snapshot_status`,
    { access: "cluster:view", schema: snapshotStatusSchema, config: ABOUT_NODE },
    async () => {
      const { snapshot } = raftStatus(node);
      return {
        snapshot_exists: snapshot !== undefined,
        term: snapshot?.term ?? null,
        index: snapshot?.index ?? null,
      };
    },
  );
}
