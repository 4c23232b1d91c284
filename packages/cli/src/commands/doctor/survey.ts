/** Asks every member how it is. Nothing here needs a leader, and nothing is changed. */
import type { FromSchema, listRefusalsSchema } from "@caucus/api";
import { CaucusError } from "@caucus/base";
import {
  accessOptions,
  askNode,
  type ClientFlags,
  endpointAt,
  type NodeRequest,
} from "@caucus/cli-base/client";
import {
  type Client,
  type ClusterView,
  createClient,
  type MemberView,
  type NodeReadiness,
} from "@caucus/client";
import { bestView, type NodeReport, noAnswer, reportOf } from "../cluster/node-reports.ts";

type Refusals = FromSchema<(typeof listRefusalsSchema.response)[200]>;

export interface SurveyedNode {
  readonly member: MemberView;
  readonly view: ClusterView;
  readonly readiness: NodeReadiness;
  /** Empty if they could not be read. */
  readonly metrics: Scrape;
  readonly whyNoMetrics: string | undefined;
  /** Undefined if they could not be read. */
  readonly refusedClients?: Refusals["clients"] | undefined;
  readonly expiring?: Refusals["expiring"] | undefined;
  /** The metrics were taken between these two times of this machine's clock. */
  readonly askedMs: number;
  readonly answeredMs: number;
}

export interface Survey {
  /** The most recent view of the cluster at the first endpoint that has one. */
  readonly cluster: ClusterView;
  /** The members that have answered, by id. */
  readonly nodes: readonly SurveyedNode[];
  /** Addresses of members, and endpoints, where nobody has answered, or somebody else. */
  readonly others: readonly NodeReport[];
  /** Set if no member has answered at its own address. */
  readonly isIndirect?: boolean;
  /** The running nodes that are no members. None without the right `gossip:read`. */
  readonly agents?: readonly { readonly id: string; readonly version: string | undefined }[];
}

/** Rejects if no endpoint answers. */
export async function surveyCluster(flags: ClientFlags, isDefault: boolean): Promise<Survey> {
  const access = { ...accessOptions(flags), timeoutMs: flags.timeoutMs };
  const client = createClient({ ...access, endpoints: flags.endpoint });
  const given = await Promise.all(flags.endpoint.map((one) => reportOf(client, one, undefined)));
  const id = given.find(({ view }) => view?.clusterId !== undefined)?.view?.clusterId;
  const cluster = bestView(given.filter(({ view }) => view?.clusterId === id));
  if (cluster === undefined) throw noAnswer(given);
  const members = cluster.members.toSorted((a, b) => a.id - b.id);
  let isIndirect = true;
  const visits = await Promise.all(
    members.map(async (member) => {
      // A given endpoint may be a load balancer, so it counts only if the member's own address fails.
      const own = await reportOf(client, endpointAt(flags, member.apiAddress), member);
      isIndirect &&= own.view === undefined;
      const found = [own, ...given].find(({ view }) => view?.node.key === member.key);
      if (found?.view === undefined) return own;
      return { member, view: found.view, ...(await visit(client, found.endpoint, access)) };
    }),
  );
  const missed = visits.filter((one) => "endpoint" in one);
  const strangers = given
    .filter(({ endpoint }) => !missed.some((one) => one.endpoint === endpoint))
    .filter(({ view }) => (view ? !members.some(({ key }) => key === view.node.key) : !isDefault));
  const known = await client.members().catch(() => []);
  return {
    cluster,
    isIndirect,
    agents: known.filter(({ role, state }) => role === undefined && state === "live"),
    nodes: visits.filter((one) => "metrics" in one),
    others: [...missed, ...strangers],
  };
}

async function visit(
  client: Client,
  endpoint: string,
  access: Omit<NodeRequest, "path">,
): Promise<Omit<SurveyedNode, "member" | "view">> {
  const why = (thrown: unknown): string => CaucusError.from(thrown).message;
  const readiness = await client
    .health(endpoint)
    .catch((thrown) => ({ ready: false, reasons: [why(thrown)] }));
  const { clients: refusedClients, expiring } = await refusalsAt(endpoint, access);
  const askedMs = Date.now();
  const scraped = await askNode(endpoint, { ...access, path: "/metrics/prometheus" }).then(
    ({ text }) => ({ metrics: new Scrape(text), whyNoMetrics: undefined }),
    (thrown) => ({ metrics: new Scrape(""), whyNoMetrics: why(thrown) }),
  );
  return { readiness, refusedClients, expiring, ...scraped, askedMs, answeredMs: Date.now() };
}

/** Empty if they can't be read. */
export function refusalsAt(
  endpoint: string,
  access: Omit<NodeRequest, "path">,
): Promise<Partial<Refusals>> {
  return askNode(endpoint, { ...access, path: "/api/auth/refusals" })
    .then(({ text }): Partial<Refusals> => Object(JSON.parse(text)))
    .catch(() => ({}));
}

/** The metrics of one node. A node of another version may lack any of them. */
export class Scrape {
  readonly #samples: readonly (readonly [name: string, label: string, value: number])[];
  readonly nodejsVersion: string | undefined;

  /** `text` is in the format of Prometheus. Only series with at most one label are kept. */
  constructor(text: string) {
    this.nodejsVersion = /^nodejs_version_info\{version="(v[\d.]+)/m.exec(text)?.[1];
    this.#samples = [...text.matchAll(/^(\w+)(?:\{\w+="([^"\n]*)"\})? (\S+)$/gm)].map(
      ([, name = "", label = "", value]) => [name, label, Number(value)],
    );
  }

  value(name: string, label = ""): number | undefined {
    return this.byLabel(name).find(([found]) => found === label)?.[1];
  }

  byLabel(name: string): readonly (readonly [label: string, value: number])[] {
    return this.#samples
      .filter(([found]) => found === name)
      .map(([, label, value]) => [label, value]);
  }
}
