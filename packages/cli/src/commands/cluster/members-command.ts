import { type CliCommand, defineCommand, jsonText, tableText } from "@caucus/cli-base";
import { CLIENT_SCHEMA, clientOf } from "@caucus/cli-base/client";
import type { KnownMember } from "@caucus/client";

/** `caucus members`: lists all nodes that the responding node knows of. */
export const MEMBERS_COMMAND: CliCommand = defineCommand({
  name: "members",
  summary: "lists all known nodes with their role, service and state",
  about: [
    "Lists the members of the Raft cluster and all agents, as one node sees them. STATE comes from gossip, or from the registry if an agent has --no-gossip. To see how far each member's log has come, use caucus status.",
    "For scripts, a pipe always gets the same columns: ID, API, ROLE, STATE, SERVICE, SHARD, GOSSIP and VERSION.",
  ],
  schema: CLIENT_SCHEMA,
  async run(flags, context) {
    const members = await clientOf(flags).members();
    const text = context.stdout.isTTY === true ? terminalTextOf : textOf;
    context.stdout.write(flags.json ? jsonText({ members: members.map(jsonOf) }) : text(members));
    return "ok";
  },
});

/** Gossip gives every node a service. People are shown only those that differ from its default. */
function terminalTextOf(members: readonly KnownMember[]): string {
  const services = members.map(({ service = "-", shard }) =>
    shard ? `${service}, shard ${shard}` : service.replace(/^api_gateway$/, "-"),
  );
  const rows = members.map(
    ({ apiAddress, id, isLeader, registryName, role, rpcAddress, state, version }, at) => {
      const isAgent = role === undefined && rpcAddress === undefined;
      const shownRole = isLeader
        ? `${role} (leader)`
        : (role ?? (isAgent ? "agent" : "not joined"));
      return [
        isAgent ? "-" : id,
        registryName ?? id,
        apiAddress ?? "-",
        shownRole,
        state,
        version ?? "-",
        `${services[at]}`,
      ];
    },
  );
  const header = ["ID", "NAME", "ADDRESS", "ROLE", "STATE", "VERSION", "SERVICE"];
  const columns = header.length - Number(services.every((each) => each === "-"));
  return `${tableText([header, ...rows].map((row) => row.slice(0, columns)))}\n`;
}

/** For pipes, whose readers may rely on these columns. */
function textOf(members: readonly KnownMember[]): string {
  const header = ["ID", "API", "ROLE", "STATE", "SERVICE", "SHARD", "GOSSIP", "VERSION"];
  const rows = members.map((member) => [
    member.id,
    member.apiAddress ?? "-",
    member.isLeader ? `${member.role} (leader)` : (member.role ?? "-"),
    member.state,
    member.service ?? "-",
    member.shard === undefined ? "-" : String(member.shard),
    member.gossipAddress ?? "-",
    member.version ?? "-",
  ]);
  return `${tableText([header, ...rows])}\n`;
}

function jsonOf(member: KnownMember): object {
  return {
    id: member.id,
    api_addr: member.apiAddress ?? null,
    rpc_addr: member.rpcAddress ?? null,
    role: member.role ?? null,
    is_leader: member.isLeader,
    state: member.state,
    service: member.service ?? null,
    shard: member.shard ?? null,
    gossip_addr: member.gossipAddress ?? null,
    version: member.version ?? null,
  };
}
