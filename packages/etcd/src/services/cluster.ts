import type { MessageInitShape } from "@bufbuild/protobuf";
import { CaucusError } from "@caucus/base";
import { readClientAddress } from "@caucus/kv";
import { memberForLabel, type NodeStatus } from "@caucus/node";
import { shortId } from "../calls/member-view.ts";
import { type Method, plain, unary, write } from "../calls/method.ts";
import { etcdError } from "../calls/status.ts";
import { Cluster, type MembersResponseSchema } from "../generated/rpc_pb.ts";
import type { ServiceParts } from "./service-parts.ts";

type Configuration = NodeStatus["configuration"];
type Member = Configuration["members"][number];

export function clusterMethods(parts: ServiceParts): Method[] {
  const { config, member, server } = parts;
  const { memberList, memberPromote, memberRemove } = Cluster.method;
  const change = (name: string) =>
    ({ ...write(`cluster/member/${name}`), access: "cluster:operate" }) as const;
  return [
    unary(
      memberList,
      { ...plain("credential", "cluster/member/list"), isOpen: config.isMemberListOpen },
      async (request, { context, options }) => {
        const isStranger = server.anybody === undefined && context.call === undefined;
        // The list of a member that is still being filled may lack most of the others.
        const consistency = request.linearizable ? "linearizable" : "local";
        await server.service.history({ ...options, consistency });
        return membersOf(parts, member.status().configuration, isStranger);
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

/** Changes name a member by its label, so this refuses an id whose label stands for another member. */
export function find(configuration: Configuration, id: bigint): Member {
  const found = configuration.members.find(({ key }) => shortId(key) === id);
  if (found === undefined) throw etcdError("member not found");
  const meant = memberForLabel(configuration, found.label);
  if (meant !== found) {
    const message = `member ${id.toString(16)} stands by to replace member ${shortId(meant.key).toString(16)}; remove that one first`;
    throw new CaucusError("conflict", message, { outcome: "not_applied" });
  }
  return found;
}

/** Gossip has the latest client address of a member, and the state that of one which is down. */
function membersOf(
  { member, server }: ServiceParts,
  { learners, members }: Configuration,
  isForStranger = false,
): MessageInitShape<typeof MembersResponseSchema> {
  const { access, gossip, security } = server.config;
  const scheme = security === undefined ? "http" : "https";
  const gossiped = gossip?.members() ?? [];
  return {
    header: member.header(0),
    members: members.map(({ key, label, rpcAddress }) => {
      const address =
        gossiped.find((node) => node.key === key)?.etcdAddress ??
        (access && readClientAddress(access.view().state, key));
      return {
        ID: shortId(key),
        name: String(label),
        peerURLs: isForStranger ? [] : [`${scheme}://${rpcAddress}`],
        clientURLs: address ? [`${scheme}://${address}`] : [],
        isLearner: learners.includes(key),
      };
    }),
  };
}
