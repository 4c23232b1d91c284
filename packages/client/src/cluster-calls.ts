/** The calls of operators: who belongs to the cluster, how they are doing, and changes of that. */
import type { AdminBodies } from "@caucus/api";
import { type ClusterView, readClusterView, readKnownMembers } from "./answers/adapted-answers.ts";
import {
  type Explanation,
  type KnownMember,
  type MemberReport,
  type MembershipPolicy,
  type MembershipReceipt,
  type NodeReadiness,
  readExplanation,
  readMemberReport,
  readMembershipPolicy,
  readMembershipReceipt,
  readNodeReadiness,
} from "./answers/cluster-answers.ts";
import { boolean, fieldOf, listOf, type Read } from "./answers/json.ts";
import { type CallOptions, timeoutOf } from "./client-config.ts";
import { type ApiRequest, attempt } from "./requests/attempt.ts";
import { CLUSTER, type RequestLoop } from "./requests/request-loop.ts";

export interface LearnerOptions extends CallOptions {
  /** `host:port` of the learner's gRPC server. Default: the address that the cluster knows. */
  readonly rpcAddress?: string;
  /** Wait until the learner has caught up, which can take minutes. Default false. */
  readonly wait?: boolean;
}

export interface VoterOptions extends CallOptions {
  /**
   * Make the change even if too few voters would then respond to commit anything. Without `force`,
   * such a change fails with `unsafe_change`. Default false.
   */
  readonly force?: boolean;
}

export interface PolicyChange {
  /** Whether gossip may change the membership at all. */
  readonly automatic?: boolean;
  /** Whether a leader that limps hands over to a quicker voter. */
  readonly handOver?: boolean;
  /** Ids that automatic membership may act on again. */
  readonly readmit?: readonly number[];
}

export interface ClusterCalls {
  /** The cluster as one of the nodes sees it. */
  cluster(options?: CallOptions): Promise<ClusterView>;
  /** The cluster as the node at exactly this endpoint sees it; one attempt. */
  status(endpoint: string, options?: CallOptions): Promise<ClusterView>;
  /**
   * Readiness of the node at exactly this endpoint; one attempt. Being unready is a result, not an
   * error.
   */
  health(endpoint: string, options?: CallOptions): Promise<NodeReadiness>;
  /** All nodes that the responding node knows of, from Raft or gossip. */
  members(options?: CallOptions): Promise<readonly KnownMember[]>;
  /** Explains the state of the cluster in words, as one of the nodes sees it. */
  explain(options?: CallOptions): Promise<Explanation>;
  /** What each member says about itself: its lag, its disk, its counters and its warnings. */
  reports(options?: CallOptions): Promise<readonly MemberReport[]>;
  /** Makes a running node a learner: it receives the log but has no vote. */
  addLearner(id: number, options?: LearnerOptions): Promise<MembershipReceipt>;
  /** Turns a learner that has caught up into a voter. */
  promote(id: number, options?: VoterOptions): Promise<MembershipReceipt>;
  /** Turns a voter into a learner. Automatic membership leaves it alone until it is readmitted. */
  demote(id: number, options?: VoterOptions): Promise<MembershipReceipt>;
  /** Removes a voter or learner. Automatic membership ignores it until it is readmitted. */
  removeMember(id: number, options?: VoterOptions): Promise<MembershipReceipt>;
  /** Transfers leadership to the voter `id`. If it is undefined, the leader chooses a voter. */
  transferLeadership(id: number | undefined, options?: CallOptions): Promise<void>;
  /** Omitted fields keep their value. */
  setMembershipPolicy(change: PolicyChange, options?: CallOptions): Promise<MembershipPolicy>;
}

export function clusterCallsOf(loop: RequestLoop): ClusterCalls {
  const change = <Name extends keyof AdminBodies, Answer>(
    name: Name,
    body: AdminBodies[Name],
    call: CallOptions | undefined,
    read: Read<Answer>,
  ): Promise<Answer> =>
    // A change of the members may wait for a learner to catch up.
    loop.unqueued.run({ safety: "write", method: "POST", path: `/api/${name}`, body, read }, call);
  async function askOnce(
    endpoint: string,
    request: ApiRequest,
    call: CallOptions = {},
  ): Promise<unknown> {
    const { config } = loop;
    const options = { ...call, transport: config.transport, timeoutMs: timeoutOf(config, call) };
    const outcome = await attempt(endpoint, request, options);
    if (outcome.kind !== "answer") throw outcome.error;
    return outcome.body;
  }
  return {
    cluster: (call) => loop.run({ safety: "read", ...CLUSTER, read: readClusterView }, call),
    members: (call) => loop.run({ safety: "read", ...MEMBERS, read: readKnownMembers }, call),
    explain: (call) => loop.run({ safety: "read", ...EXPLAIN, read: readExplanation }, call),
    reports: (call) => loop.run({ safety: "read", ...REPORTS, read: readReports }, call),
    status: async (endpoint, call) => readClusterView(await askOnce(endpoint, CLUSTER, call), ""),
    health: async (endpoint, call) => readNodeReadiness(await askOnce(endpoint, READY, call), ""),
    async addLearner(id, { rpcAddress, wait = false, ...call } = {}): Promise<MembershipReceipt> {
      const address = rpcAddress === undefined ? {} : { rpc_addr: rpcAddress };
      const body = { node_id: id, ...address, wait };
      return await change("add-learner", body, call, readMembershipReceipt);
    },
    async promote(id, { force, ...call } = {}): Promise<MembershipReceipt> {
      return await change("promote", forced(id, force), call, readMembershipReceipt);
    },
    async demote(id, { force, ...call } = {}): Promise<MembershipReceipt> {
      return await change("demote", forced(id, force), call, readMembershipReceipt);
    },
    async removeMember(id, { force, ...call } = {}): Promise<MembershipReceipt> {
      return await change("remove-member", forced(id, force), call, readMembershipReceipt);
    },
    async setMembershipPolicy({ handOver, ...rest }, call): Promise<MembershipPolicy> {
      const wanted = handOver === undefined ? rest : { ...rest, hand_over: handOver };
      return await change("membership-policy", wanted, call, readMembershipPolicy);
    },
    async transferLeadership(id, call): Promise<void> {
      const body = id === undefined ? {} : { node_id: id };
      await change("transfer-leadership", body, call, (json) =>
        boolean(fieldOf(json, "success"), "success"),
      );
    },
  };
}

function forced(id: number, force = false): AdminBodies["promote"] {
  return force ? { node_id: id, force } : { node_id: id };
}

const MEMBERS: ApiRequest = { method: "GET", path: "/members" };
const EXPLAIN: ApiRequest = { method: "GET", path: "/api/cluster/explain" };
const REPORTS: ApiRequest = { method: "GET", path: "/api/cluster/reports" };
const readReports: Read<readonly MemberReport[]> = (json) =>
  listOf(readMemberReport)(fieldOf(json, "members"), "members");
/** A node responds with 503 when it is not ready. */
const READY: ApiRequest = { method: "GET", path: "/readyz", answers: [503] };
