import { CaucusError } from "@caucus/base";
import type { ClusterAdministration } from "../api/cluster-administration.ts";
import type { GossipService } from "../api/gossip-service.ts";
import type { KeyValues } from "../api/key-values.ts";
import type { Leases } from "../api/lease-service.ts";
import type { MemberApi } from "../api/member-api.ts";
import type { AgentStatus } from "../api/node-inspection.ts";

/**
 * How to start the node with Raft. Requests that only a node with Raft can answer for itself are
 * refused with this message.
 */
export const AGENT_NOTICE: string =
  "this node was started without --id, so it is an agent: it stores nothing, and forwards requests for keys " +
  "to the cluster of its seeds. To make it a member, start it with --id N, a number that is " +
  "unique in the cluster: it then joins that cluster, or creates one with --bootstrap, " +
  "--join HOST:PORT,… or POST /init";

export interface AgentOptions {
  readonly apiAddress: string;
  readonly version: string;
  readonly gossip?: Pick<GossipService, "warnings">;
}

/** Status and readiness of a node that only takes part in gossip. */
export function createAgentService(options: AgentOptions): MemberApi<AgentStatus> {
  const { apiAddress, gossip, version } = options;
  return {
    ...REFUSED_WITHOUT_RAFT,
    cluster: undefined,
    isPoisoned: false,
    status: () => ({ state: "gossip-only", apiAddress, version }),
    changeMark: () => "",
    readiness: () => ({ isReady: true, reasons: [AGENT_NOTICE, ...(gossip?.warnings() ?? [])] }),
    confirmLeadership: async () => false,
  };
}

/**
 * Replaces the API that a node without Raft lacks. It refuses every request, and explains how to
 * start the node with Raft.
 */
export const REFUSED_WITHOUT_RAFT: KeyValues & Leases & ClusterAdministration = {
  write: refuseChange,
  transact: refuseChange,
  get: refuse,
  list: refuse,
  count: refuse,
  openView: refuse,
  getLock: refuse,
  history: refuse,
  completeHistory: refuse,
  quotas: refuse,
  renewLease: refuse,
  getLease: refuse,
  getLeaseTime: refuse,
  listLeases: refuse,
  listLeaseIds: refuse,
  listLocks: refuse,
  watch: refuseNow,
  runTask: refuse,
  consul: { transact: refuse, sessions: refuse, session: refuse, sessionsChanged: refuse },
  initialize: refuseChange,
  addLearner: refuseChange,
  changeMembership: refuseChange,
  removeMember: refuseChange,
  transferLeadership: refuseChange,
  setMembershipPolicy: refuseChange,
  membership: refuseNow,
  knownNodes: refuseNow,
  explain: refuse,
  survey: refuse,
  surveyTraffic: refuse,
  throttles: () => [],
  purgeLog: refuse,
};

function refuseNow(): never {
  throw new CaucusError("unavailable", AGENT_NOTICE);
}

async function refuse(): Promise<never> {
  refuseNow();
}

async function refuseChange(): Promise<never> {
  throw new CaucusError("unavailable", AGENT_NOTICE, { outcome: "not_applied" });
}
