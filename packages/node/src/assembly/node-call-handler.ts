import { RELEASE } from "@caucus/base";
import { readStateLevel, STATE_LEVEL } from "@caucus/kv";
import type {
  BootstrapPromise,
  Identity,
  JoinReply,
  JoinRequest,
  NodeCallHandler,
  PromiseReply,
} from "@caucus/rpc";
import { reportedLevel } from "../upkeep/state-level/level-hold.ts";
import type { ActiveMember } from "./active-member.ts";
import type { LocalNode } from "./local-node.ts";

/** Creates the handler for all calls from other nodes, except Raft messages. */
export function createNodeCallHandler(
  node: LocalNode,
  admin: NodeCallHandler["admin"],
): NodeCallHandler {
  const { clock, ended, former, identity, lifecycle, promises, receipts, self, shutdown } = node;
  // A node whose cluster has yielded admits no members and accepts no writes.
  const serving = (): ActiveMember | undefined =>
    shutdown.yielding === undefined ? lifecycle.active : undefined;
  return {
    identify(): Identity {
      const { cluster, startCounter } = identity.current;
      const raft = lifecycle.active?.raft;
      const leader = raft?.leader();
      const lastIndex = raft?.driver.view().lastIndex ?? 0;
      const members = raft === undefined ? [] : former.all(raft.configuration());
      const who = {
        member: self,
        cluster,
        stateLevel: reportedLevel(node),
        release: RELEASE,
        yieldsTo: shutdown.yielding?.to,
        ended: ended.all,
        origins: lifecycle.active?.clusterMonitor.origins ?? [],
        placement: node.placement,
        knowsPlacements: !node.signal.aborted && readStateLevel(node.state) >= STATE_LEVEL.zones,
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
