/** The routes that change the cluster. */
import {
  addLearnerSchema,
  type ChangedBody,
  changeMembershipSchema,
  compactSchema,
  demoteSchema,
  initSchema,
  membershipPolicySchema,
  promoteSchema,
  removeMemberSchema,
  transferLeadershipSchema,
} from "@caucus/api";
import { CaucusError } from "@caucus/base";
import { type MembershipResult, memberOf } from "@caucus/node";
import { checkAddress, checkLabel, invalid, ofNode, plain, raftStatus } from "@caucus/server/http";
import type { RouteContext } from "../../route-context.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";

/**
 * The management routes of `gossip-and-raft`, and some of our own. All are thin wrappers around
 * `ClusterAdministration`.
 */
export function registerAdminRoutes(app: TypedApp, context: RouteContext): void {
  registerChangeRoutes(app, context);
  registerPolicyRoutes(app, context);
}

function registerChangeRoutes(app: TypedApp, context: RouteContext): void {
  const { administration } = context;
  app.post("/api/init", ofNode("cluster:operate", initSchema), async ({ query }) => {
    await administration.initialize({ force: query.force === "true" });
    return { success: true };
  });
  app.post("/api/add-learner", plain("cluster:operate", addLearnerSchema), async ({ body }) => {
    const field = body.rpc_addr === undefined ? "api_addr" : "rpc_addr";
    const address = body[field];
    const result = await administration.addLearner({
      label: checkLabel(body.node_id, "node_id"),
      ...(address === undefined ? {} : { address: checkAddress(address, field) }),
      ...(body.wait === undefined ? {} : { wait: body.wait }),
    });
    return changedBody(result);
  });
  app.post(
    "/api/change-membership",
    plain("cluster:operate", changeMembershipSchema),
    async ({ body }) => {
      const expected = body.expected_configuration_index;
      const result = await administration.changeMembership({
        voters: checkVoters(body.members),
        retainDropped: body.retain_dropped ?? false,
        force: body.force ?? false,
        ...(expected === undefined ? {} : { expectedConfigurationIndex: expected }),
      });
      return changedBody(result);
    },
  );
  app.post(
    "/api/promote",
    plain("cluster:operate", promoteSchema),
    async ({ body: { force = false, node_id } }) =>
      changedBody(await promote(context, checkLabel(node_id, "node_id"), force)),
  );
  app.post(
    "/api/demote",
    plain("cluster:operate", demoteSchema),
    async ({ body: { force = false, node_id } }) =>
      changedBody(await demote(context, checkLabel(node_id, "node_id"), force)),
  );
  app.post("/api/remove-member", plain("cluster:operate", removeMemberSchema), async ({ body }) => {
    const expected = body.expected_configuration_index;
    const result = await administration.removeMember({
      label: checkLabel(body.node_id, "node_id"),
      force: body.force ?? false,
      ...(expected === undefined ? {} : { expectedConfigurationIndex: expected }),
    });
    return changedBody(result);
  });
}

function registerPolicyRoutes(app: TypedApp, { administration }: RouteContext): void {
  app.post(
    "/api/membership-policy",
    plain("cluster:operate", membershipPolicySchema),
    async ({ body: { automatic, hand_over: isOn, readmit }, caller }) => {
      const labels = readmit?.map((label, place) => checkLabel(label, `readmit.${place}`));
      if (isOn !== undefined) await caller.keyValues.write({ kind: "set-hand-over", isOn });
      const policy = await administration.setMembershipPolicy({
        ...(automatic === undefined ? {} : { automatic }),
        ...(labels === undefined ? {} : { readmit: labels }),
      });
      return { success: true, ...policy };
    },
  );
  app.post(
    "/api/transfer-leadership",
    plain("cluster:operate", transferLeadershipSchema),
    async ({ body }) => {
      await administration.transferLeadership(body.node_id);
      return { success: true };
    },
  );
  app.post("/api/compact", ofNode("cluster:operate", compactSchema), async () => ({
    success: true,
    index: await administration.purgeLog(),
  }));
}

/**
 * Makes a learner a voter, whatever the resulting number of voters, because an operator asked for
 * it.
 */
async function promote(
  { administration, node }: RouteContext,
  label: number,
  force: boolean,
): Promise<MembershipResult> {
  const { configuration, configurationIndex } = raftStatus(node);
  const voters = voterLabels(configuration);
  if (voters.includes(label)) {
    const reason = "already_voter";
    throw new CaucusError("conflict", `node ${label} is already a voter`, { reason });
  }
  return administration.changeMembership({
    voters: [...voters, label],
    expectedConfigurationIndex: configurationIndex,
    force,
  });
}

function demote(
  { administration, node }: RouteContext,
  label: number,
  force: boolean,
): Promise<MembershipResult> {
  const { configuration, configurationIndex } = raftStatus(node);
  const voters = voterLabels(configuration);
  if (!voters.includes(label))
    throw invalid(`node_id must be one of the voters ${voters.join(", ")}, not ${label}`);
  if (voters.length === 1)
    throw new CaucusError(
      "conflict",
      `node ${label} is the only voter; promote another one first`,
      { reason: "last_voter" },
    );
  return administration.changeMembership({
    voters: voters.filter((other) => other !== label),
    retainDropped: true,
    expectedConfigurationIndex: configurationIndex,
    force,
  });
}

/** The labels of all voters. */
export function voterLabels({ members, voters }: MembershipResult["configuration"]): number[] {
  return members.filter(({ key }) => voters.includes(key)).map((member) => member.label);
}

/** Checks the labels of a new voter set: at least one, and no duplicates. */
export function checkVoters(members: readonly unknown[]): number[] {
  if (members.length === 0) throw invalid("members must have at least one id");
  const voters = members.map((member, index) => checkLabel(member, `members.${index}`));
  const seen = new Set<number>();
  for (const label of voters) {
    if (seen.has(label)) throw invalid(`members must not have ${label} twice`);
    seen.add(label);
  }
  return voters;
}

function changedBody({ index, term, configuration }: MembershipResult): ChangedBody {
  const labelOf = (key: string): number => memberOf(configuration, key)?.label ?? 0;
  return {
    success: true,
    index,
    term,
    voters: configuration.voters.map(labelOf).sort((a, b) => a - b),
    learners: configuration.learners.map(labelOf).sort((a, b) => a - b),
  };
}
