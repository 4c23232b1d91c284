import type { ClusterAdministration } from "./cluster-administration.ts";
import type { KeyValues } from "./key-values.ts";
import type { Leases } from "./lease-service.ts";
import type { AgentStatus, NodeInspection, NodeStatus } from "./node-inspection.ts";

/** Everything that a member offers to its edges. It checks no rights, unlike a `Caller`. */
export interface MemberApi<Status = NodeStatus>
  extends KeyValues,
    Leases,
    ClusterAdministration,
    NodeInspection<Status> {}

/** That of a member, or an agent's, which refuses all but its inspection. */
export type NodeApi = MemberApi<NodeStatus | AgentStatus>;
