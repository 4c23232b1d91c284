import type { MessageInitShape } from "@bufbuild/protobuf";
import { CaucusError } from "@caucus/base";
import type { NodeStatus } from "@caucus/node";
import { shortId } from "../calls/member-view.ts";
import { type Method, unary } from "../calls/method.ts";
import { etcdError } from "../calls/status.ts";
import { Cluster, type MembersResponseSchema } from "../generated/rpc_pb.ts";
import type { ServiceParts } from "./service-parts.ts";

type Configuration = NodeStatus["configuration"];
type Member = Configuration["members"][number];

export function clusterMethods(parts: ServiceParts): Method[] {
  const { member, server } = parts;
  const { memberList, memberPromote, memberRemove } = Cluster.method;
  const change = (name: string) =>
    ({ paths: [`cluster/member/${name}`], access: "cluster:operate", isWrite: true }) as const;
  return [
    unary(
      memberList,
      { paths: ["cluster/member/list"], access: "credential" },
      async (request, call) => {
        if (request.linearizable) await call.caller.keyValues.history(call.options);
        return membersOf(parts, member.status().configuration);
      },
    ),
    unary(memberRemove, change("remove"), async ({ ID }) => {
      const { configuration, configurationIndex: expectedConfigurationIndex } = member.status();
      const { label } = find(configuration, ID);
      const changed = await server.service.removeMember({ label, expectedConfigurationIndex });
      return membersOf(parts, changed.configuration);
    }),
    unary(memberPromote, change("promote"), async ({ ID }) => {
      const { configuration, configurationIndex: expectedConfigurationIndex } = member.status();
      const { key } = find(configuration, ID);
      if (!configuration.learners.includes(key))
        throw etcdError("can only promote a learner member");
      const voters = configuration.members
        .filter((each) => each.key === key || configuration.voters.includes(each.key))
        .map(({ label }) => label);
      try {
        const changed = await server.service.changeMembership({
          voters,
          expectedConfigurationIndex,
        });
        return membersOf(parts, changed.configuration);
      } catch (thrown) {
        if (CaucusError.from(thrown).reason !== "not_caught_up") throw thrown;
        throw etcdError("can only promote a learner member which is in sync with leader");
      }
    }),
  ];
}

function find({ members }: Configuration, id: bigint): Member {
  const found = members.find(({ key }) => shortId(key) === id);
  if (found === undefined) throw etcdError("member not found");
  return found;
}

/** Members tell each other by gossip where they serve this API. */
function membersOf(
  { member, server }: ServiceParts,
  { learners, members }: Configuration,
): MessageInitShape<typeof MembersResponseSchema> {
  const { gossip, security } = server.config;
  const scheme = security === undefined ? "http" : "https";
  const gossiped = gossip?.members() ?? [];
  return {
    header: member.header(0),
    members: members.map(({ key, label, rpcAddress }) => {
      const address = gossiped.find((node) => node.key === key)?.etcdAddress;
      return {
        ID: shortId(key),
        name: String(label),
        peerURLs: [`${scheme}://${rpcAddress}`],
        clientURLs: address === undefined ? [] : [`${scheme}://${address}`],
        isLearner: learners.includes(key),
      };
    }),
  };
}
