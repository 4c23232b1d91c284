/** `caucus status`: shows the cluster as its nodes see it. */

import {
  type AnySchema,
  type CliCommand,
  type CommandContext,
  defineCommand,
  type ExitName,
  jsonText,
  tableText,
} from "@caucus/cli-base";
import { CLIENT_SCHEMA, type ClientFlags, clientOf, endpointAt } from "@caucus/cli-base/client";
import type { Client, ClusterView } from "@caucus/client";
import { bestView, type NodeReport, noAnswer, reportOf, viewsBehind } from "./node-reports.ts";

/** Here the timeout applies to each node, so its default is lower than in other commands. */
export const STATUS_SCHEMA = {
  ...CLIENT_SCHEMA,
  endpoint: {
    ...CLIENT_SCHEMA.endpoint,
    doc: "HTTP addresses of one or more nodes. The first to respond lists the members, which are then queried too. The environment variable CAUCUS_ENDPOINT sets another default.",
  },
  timeoutMs: {
    ...CLIENT_SCHEMA.timeoutMs,
    default: 2_000,
    doc: "How long to wait for the response of each node.",
  },
} as const satisfies AnySchema;

export const STATUS_COMMAND: CliCommand = defineCommand({
  name: "status",
  summary: "shows the members of a cluster, its leader, terms and log indexes",
  about: ["Shows the members of a cluster, who leads, and how far each member's log has come."],
  schema: STATUS_SCHEMA,
  run: (flags, context, _, sources) =>
    runStatus(flags, context, sources["endpoint"]?.kind === "default"),
});

async function runStatus(
  flags: ClientFlags,
  context: CommandContext,
  isDefault: boolean,
): Promise<ExitName> {
  const client = clientOf(flags);
  const given = await Promise.all(flags.endpoint.map((one) => reportOf(client, one, undefined)));
  const seen = bestView(given);
  if (seen === undefined) throw noAnswer(given);
  // The user did not choose the default endpoints, so leave out those that do not answer.
  const wanted = isDefault ? given.filter((report) => report.view !== undefined) : given;
  const reports = await withMembers(client, flags, seen, wanted);
  context.stdout.write(flags.json ? jsonText(jsonOf(seen, reports)) : readableText(seen, reports));
  return "ok";
}

/** All members by id, then the non-members at the given endpoints. */
async function withMembers(
  client: Client,
  flags: ClientFlags,
  seen: ClusterView,
  given: readonly NodeReport[],
): Promise<readonly NodeReport[]> {
  const members = seen.members.toSorted((a, b) => a.id - b.id);
  const direct = await Promise.all(
    members.map(async (member) => {
      // A given endpoint may be an agent or a load balancer in front of the member.
      const endpoint = endpointAt(flags, member.apiAddress);
      const asked = given.find((report) => report.view?.node.key === member.key);
      if (asked !== undefined) return { ...asked, endpoint, member };
      return await reportOf(client, endpoint, member);
    }),
  );
  const silent = members.filter((_, at) => direct[at]?.view === undefined);
  const answering = given.flatMap(({ endpoint, view }) => (view === undefined ? [] : [endpoint]));
  const behind = await viewsBehind(client, answering, seen, silent);
  const known = direct.map((report): NodeReport => {
    const view = report.view ?? behind.get(report.member?.key ?? "");
    return view === undefined ? report : { ...report, view, error: undefined };
  });
  const isListed = ({ endpoint, view }: NodeReport): boolean =>
    known.some((one) => one.endpoint === endpoint || one.member?.key === (view?.node.key ?? ""));
  return [...known, ...given.filter((report) => !isListed(report))];
}

function readableText(seen: ClusterView, reports: readonly NodeReport[]): string {
  const header = ["ID", "API", "MEMBER", "ROLE", "TERM", "COMMIT", "APPLIED", "LAST", "VERSION"];
  const rows = reports.map(({ endpoint, member, view, error }) => [
    String(member?.id ?? view?.node.id ?? "?"),
    endpoint,
    (member?.isStandby ? "standby" : (member?.role ?? "no")) +
      (member?.zone ? ` in ${member.zone}` : ""),
    view === undefined ? "no answer" : roleText(view),
    ...[view?.term, view?.commitIndex, view?.appliedIndex, view?.lastLogIndex].map(numberText),
    view?.node.version ?? error?.message ?? "",
  ]);
  const leader = seen.leader === undefined ? "none known" : `node ${seen.leader}`;
  const change = seen.joint ? ", membership change in progress" : "";
  return [
    `cluster ${seen.clusterId ?? "none"}, leader ${leader}, term ${seen.term}, revision ${seen.revision}${change}`,
    "",
    tableText([header, ...rows]),
    "",
  ].join("\n");
}

function roleText(view: ClusterView): string {
  return view.node.state === "running" ? view.node.role : view.node.state;
}

function numberText(value: number | undefined): string {
  return value === undefined ? "-" : String(value);
}

function jsonOf(seen: ClusterView, reports: readonly NodeReport[]): object {
  const nodes = reports.map(({ endpoint, member, view, error }) => ({
    id: member?.id ?? view?.node.id ?? null,
    endpoint,
    member: member?.role ?? null,
    state: view?.node.state ?? null,
    role: view?.node.role ?? null,
    term: view?.term ?? null,
    commit_index: view?.commitIndex ?? null,
    applied_index: view?.appliedIndex ?? null,
    last_log_index: view?.lastLogIndex ?? null,
    version: view?.node.version ?? null,
    error: error?.message ?? null,
  }));
  return {
    cluster_id: seen.clusterId ?? null,
    leader: seen.leader ?? null,
    term: seen.term,
    revision: seen.revision,
    joint: seen.joint,
    nodes,
  };
}
