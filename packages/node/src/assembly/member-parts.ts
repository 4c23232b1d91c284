/** Connects the paths of reads and writes to a member. */

import { CaucusError, onMemoryShort } from "@caucus/base";
import { readAppliedPosition } from "@caucus/kv";
import { Renewals } from "../leases/renewals.ts";
import type { Bootstrap } from "../membership/bootstrap/bootstrap.ts";
import { KeyPages } from "../pages/key-pages.ts";
import type { ListViews } from "../replica/list-views.ts";
import { DeletionWaits } from "../requests/deletion-waits.ts";
import { historyAdviserOf } from "../requests/history-advice.ts";
import { LongReads } from "../requests/long-reads.ts";
import { REMOVED, ReadBarrier } from "../requests/read-barrier.ts";
import { SessionWaits } from "../requests/session-waits.ts";
import type { StoreParts } from "../requests/store.ts";
import { checkWatch } from "../watch/watch-events.ts";
import type { WatchHub } from "../watch/watch-hub.ts";
import type { ActiveMember } from "./active-member.ts";
import { Administration } from "./administration.ts";
import type { ConnectedNode } from "./connected-node.ts";

interface BootstrappedNode extends ConnectedNode {
  readonly bootstrap: Bootstrap;
}

export interface MemberParts extends BootstrappedNode, Omit<StoreParts, keyof ConnectedNode> {
  readonly administration: Administration;
  readonly deletionWaits: DeletionWaits;
  readonly require: (outcome?: "not_applied") => ActiveMember;
}

export function memberPartsOf(
  node: BootstrappedNode,
  views: ListViews,
  watches: WatchHub,
): MemberParts {
  const active = (outcome?: "not_applied"): ActiveMember => requireMember(node, outcome);
  const administration = new Administration({ ...node, require: () => active("not_applied") });
  const commitsEarly = (): boolean => node.lifecycle.active?.raft.driver.commitsEarly() === true;
  const pages = new KeyPages(
    node.state,
    () => node.lifecycle.active,
    node.storage.meter?.diskBytes,
  );
  const shrink = (): void => {
    pages.shrink();
    watches.shrink();
  };
  node.signal.addEventListener("abort", onMemoryShort(shrink));
  const renewals = new Renewals({ ...node, administration, commitsEarly, require: active });
  return {
    ...node,
    require: active,
    administration,
    barrier: new ReadBarrier({ ...node, require: active }),
    pages,
    longReads: new LongReads({ ...node, pages, require: active }),
    deletionWaits: new DeletionWaits(node),
    openLists: new Map(),
    knowsLeader: () => active().routing.route.kind !== "none",
    sessionWaits: new SessionWaits(node),
    isHistoryTooLarge: () => node.lifecycle.active?.disk.isHistoryTooLarge === true,
    explainFullDisk: historyAdviserOf({ ...node, meter: node.storage.meter }),
    openView: () => ({ ...views.open(), readers: node.readers }),
    watch(request, sink) {
      checkWatch(request);
      return watches.open(request, sink);
    },
    renew: (lease, deadlineMs) => renewals.renew(lease, deadlineMs),
    async remainingMs(lease) {
      const asked = { lease: lease.toString(), after: readAppliedPosition(node.state).index };
      return (await administration.onLeader("lease-time", asked)).remainingMs;
    },
  };
}

/**
 * Throws if the node can't serve requests now. Pass `outcome` for writes.
 * @throws CaucusError `poisoned` or `unavailable`
 */
function requireMember(
  { bootstrap, lifecycle }: BootstrappedNode,
  outcome: "not_applied" | undefined,
): ActiveMember {
  const refused = lifecycle.whyRefused();
  const member = lifecycle.active;
  const isRemoved = outcome !== undefined && member?.joinLoop.isRemoved === true;
  if (refused === undefined && member !== undefined && !isRemoved) return member;
  const options = outcome === undefined ? {} : { outcome };
  if (refused !== undefined) throw new CaucusError(refused.code, refused.message, options);
  const why = isRemoved ? REMOVED : `this node belongs to no cluster yet: ${bootstrap.waitsFor}`;
  throw new CaucusError("unavailable", why, options);
}
