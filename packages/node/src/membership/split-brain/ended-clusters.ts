import type { ClusterId, Member } from "@caucus/raft";
import type { Identity, NodeCalls } from "@caucus/rpc";
import type { IdentityStore } from "@caucus/storage";
import { changeEnded, readEnded } from "../join/intention.ts";

/**
 * Maximum number of remembered clusters. Only false answers could exceed it, and they must not
 * displace true ones.
 */
const ENDED_MAX = 32;

/** Makes this node's cluster yield to the cluster `to`, which has these members. */
export type YieldTo = (to: ClusterId, members: readonly Member[]) => void;

/**
 * N74: a cluster that has yielded must not come back to life. Members that were away when it ended
 * may form a majority of it, and none of them knows that it has ended. So the members of the
 * winning cluster record the ended one in their identity files, copy such records from each other,
 * and include them whenever another node asks for their identity. A member that finds its own
 * cluster in such an answer yields as well.
 */
export class EndedClusters {
  readonly #identity: IdentityStore;

  constructor(identity: IdentityStore) {
    this.#identity = identity;
  }

  /** Clusters that have yielded to this node's cluster. */
  get all(): readonly ClusterId[] {
    return readEnded(this.#identity);
  }

  /** Returns an `identify` call that also checks each answer for news about ended clusters. */
  identify(calls: Pick<NodeCalls, "identify">, yieldTo: YieldTo): NodeCalls["identify"] {
    return async (address, timeoutMs) => {
      const answer = await calls.identify(address, timeoutMs);
      await this.#hear(answer, yieldTo);
      return answer;
    };
  }

  async #hear({ cluster, ended, members, yieldsTo }: Identity, yieldTo: YieldTo): Promise<void> {
    const own = this.#identity.current.cluster;
    if (own === undefined || cluster === undefined) return;
    if (cluster === own) await this.#note(ended);
    else if (yieldsTo === own) await this.#note([cluster, ...ended]);
    else if (yieldsTo === undefined && ended.includes(own)) yieldTo(cluster, members);
  }

  /** Records clusters that have ended. Resolves once they are on disk. */
  async #note(clusters: readonly ClusterId[]): Promise<void> {
    const isNews = (known: readonly ClusterId[]): boolean =>
      known.length < ENDED_MAX && clusters.some((cluster) => !known.includes(cluster));
    if (!isNews(this.all)) return;
    await changeEnded(this.#identity, (known) =>
      [...new Set([...known, ...clusters])].slice(0, ENDED_MAX),
    );
  }
}
