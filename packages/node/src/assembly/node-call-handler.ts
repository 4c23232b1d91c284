import type { Clock } from "@caucus/base";
import type { ClusterId, Member } from "@caucus/raft";
import type {
  AdminReply,
  AdminRequest,
  BootstrapPromise,
  Identity,
  JoinReply,
  JoinRequest,
  NodeCallHandler,
  PromiseReply,
  ReceiptBook,
} from "@caucus/rpc";
import type { IdentityStore } from "@caucus/storage";
import type { BootstrapPromises } from "../membership/bootstrap/promises.ts";
import type { EndedClusters } from "../membership/split-brain/ended-clusters.ts";
import type { FormerMembers } from "../membership/split-brain/former-members.ts";
import type { ActiveMember } from "./active-member.ts";

export interface NodeCallHandlerParts {
  readonly self: Member;
  readonly identity: IdentityStore;
  /** The newest state level that this node accepts. */
  readonly stateLevel: number;
  readonly promises: BootstrapPromises;
  readonly receipts: Pick<ReceiptBook, "table">;
  readonly former: Pick<FormerMembers, "all">;
  readonly ended: Pick<EndedClusters, "all">;
  readonly active: () => ActiveMember | undefined;
  /**
   * The cluster that this node's own cluster has yielded to, if any. The node then admits no
   * members and accepts no writes.
   */
  readonly yieldsTo: () => ClusterId | undefined;
  readonly clock: Clock;
  readonly admin: (request: AdminRequest) => Promise<AdminReply>;
}

/** Creates the handler for all calls from other nodes, except Raft messages. */
export function createNodeCallHandler(parts: NodeCallHandlerParts): NodeCallHandler {
  const { active, admin, clock, ended, former, identity, promises, receipts, self } = parts;
  const { stateLevel, yieldsTo } = parts;
  const serving = (): ActiveMember | undefined => (yieldsTo() === undefined ? active() : undefined);
  return {
    identify(): Identity {
      const { cluster, startCounter } = identity.current;
      const raft = active()?.raft;
      const leader = raft?.leader();
      const lastIndex = raft?.driver.view().lastIndex ?? 0;
      const members = raft === undefined ? [] : former.all(raft.configuration());
      const who = {
        member: self,
        cluster,
        stateLevel,
        yieldsTo: yieldsTo(),
        ended: ended.all,
        origins: active()?.rivals.origins ?? [],
        wallMs: clock.wallMs(),
      };
      return { ...who, startCounter, lastIndex, leader, members, receipts: receipts.table };
    },
    prepareBootstrap: (request: BootstrapPromise): Promise<PromiseReply> =>
      promises.prepare(request),
    abortBootstrap: (asker, cluster) => promises.abort(asker, cluster),
    commitBootstrap: (asker, cluster) => promises.commit(asker, cluster),
    async join(request: JoinRequest): Promise<JoinReply> {
      const member = serving();
      if (member !== undefined) return member.autopilot.joinHandler.join(request);
      return { kind: "wait", message: `node ${self.label} belongs to no cluster yet` };
    },
    admin,
    forward(write, reply, caller): void {
      // N121: a principal is the word of a member, so it counts only from a proved one.
      const believed = caller === "proved" ? write : { ...write, principal: undefined };
      const member = serving();
      if (member === undefined) reply({ kind: "not-leader" });
      else member.writes.acceptForwarded(believed, reply);
    },
  };
}
