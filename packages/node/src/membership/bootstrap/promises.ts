/**
 * Bootstrap promises (docs/design/membership.md) bring several empty nodes into one cluster, never into
 * two. This class gives and keeps promises; `Bootstrap` asks for them.
 *
 * N14: a promise is on disk before it is given.
 * N15: a promise is exclusive, and only the node that asked for it can end it: by withdrawing it,
 * by asking for a new one, or by turning up in another cluster.
 * N16: a node belongs to a cluster only after promising itself to it, or after the cluster's leader
 * has added it.
 */

import { CaucusError } from "@caucus/base";
import { type ClusterId, MEMBERS_MAX, type MemberKey } from "@caucus/raft";
import type { BootstrapPromise, PromiseReply } from "@caucus/rpc";
import type { NodeContext } from "../../runtime/node-context.ts";
import { describeMember } from "../autopilot/membership-changes.ts";
import {
  type Intention,
  type Memory,
  readIntention,
  readMemory,
  readPromise,
  writeIntention,
  writeMemory,
} from "../join/intention.ts";

export interface BootstrapPromisesParts extends Pick<NodeContext, "identity" | "logger" | "self"> {
  /** Called once the node durably belongs to the cluster, to start Raft in it. */
  readonly adopted: (cluster: ClusterId) => void;
  readonly objection?: (() => Promise<string | undefined>) | undefined;
  /** Undefined if the node keeps its data in memory. */
  readonly dataDirectory?: string | undefined;
}

export class BootstrapPromises {
  readonly #parts: BootstrapPromisesParts;
  /** Serializes all steps that read and then write the identity. */
  #last: Promise<unknown> = Promise.resolve();
  #joining: ClusterId | undefined;

  constructor(parts: BootstrapPromisesParts) {
    this.#parts = parts;
  }

  get cluster(): ClusterId | undefined {
    return this.#parts.identity.current.cluster;
  }

  get current(): BootstrapPromise | undefined {
    return this.cluster === undefined ? readPromise(this.#parts.identity) : undefined;
  }

  /** Whether the cluster that this node is creating gets an automatic membership policy. */
  get isAutomatic(): boolean {
    const intention = readIntention(this.#parts.identity);
    return intention?.kind === "promise" && intention.automatic === true;
  }

  get memory(): Memory {
    return readMemory(this.#parts.identity);
  }

  /**
   * N43: remembers nodes that answered. After a restart, this node asks them even if gossip does
   * not show them.
   */
  meet(addresses: readonly string[]): Promise<void> {
    return this.#alone(async () => {
      const { peers, returnsTo } = this.memory;
      const known = new Set([...addresses, ...peers]);
      if (this.cluster !== undefined || addresses.every((address) => peers.includes(address))) {
        return;
      }
      const latest = [...known].slice(0, MEMBERS_MAX);
      await writeMemory(this.#parts.identity, { peers: latest, returnsTo });
    });
  }

  /** N263: why this node must not be a founder of a new cluster now. */
  async objection(): Promise<string | undefined> {
    return this.cluster === undefined ? await this.#parts.objection?.() : undefined;
  }

  /** Handles a request from another node for this node's promise. */
  prepare(request: BootstrapPromise): Promise<PromiseReply> {
    return this.#alone(async () => {
      const { identity, logger } = this.#parts;
      if (this.cluster !== undefined) return { kind: "member", cluster: this.cluster };
      const { returnsTo } = this.memory;
      const problem =
        returnsTo === undefined || returnsTo === request.cluster
          ? (this.#problemWith(request) ?? (await this.objection()))
          : describeReturn(returnsTo);
      if (problem !== undefined) return { kind: "refused", message: problem };
      if (readPromise(identity)?.cluster !== request.cluster) {
        await writeIntention(identity, { kind: "promise", promise: request });
        logger.info("promised to join a new cluster", promiseFields(request));
      }
      return { kind: "granted" };
    });
  }

  /**
   * Promises this node to a cluster that it will create itself, before it asks the other nodes.
   * Fails while any promise is in force, including an earlier one of its own.
   */
  promiseOneself(promise: BootstrapPromise, automatic: boolean): Promise<void> {
    return this.#alone(async () => {
      if (this.cluster !== undefined) {
        const { dataDirectory } = this.#parts;
        const advice =
          dataDirectory === undefined
            ? ""
            : `, whose data is in ${dataDirectory}; for a new cluster, start nodes with another --data-dir, or with --storage memory`;
        throw conflict(`this node already belongs to cluster ${this.cluster}${advice}`);
      }
      const problem = this.#problemWith(promise);
      if (problem !== undefined) throw conflict(problem);
      const current = this.current;
      if (current !== undefined) {
        const labels = current.members.map((member) => member.label).join(", ");
        throw conflict(`this node is already creating a cluster of nodes ${labels}`);
      }
      await writeIntention(this.#parts.identity, {
        kind: "promise",
        promise,
        ...(automatic ? { automatic } : {}),
      });
    });
  }

  /** Drops the promise only if it was given to `asker` for `cluster`. */
  abort(asker: MemberKey, cluster: ClusterId): Promise<void> {
    return this.#alone(async () => {
      const { identity, logger } = this.#parts;
      const promise = readPromise(identity);
      if (this.cluster !== undefined || promise === undefined) return;
      if (promise.asker !== asker || promise.cluster !== cluster) return;
      await writeIntention(identity, undefined);
      logger.info("the bootstrap promise was withdrawn", promiseFields(promise));
    });
  }

  /**
   * Joins the promised cluster, which now exists. Safe to repeat.
   * @throws CaucusError `wrong_cluster`
   */
  commit(asker: MemberKey, cluster: ClusterId): Promise<void> {
    return this.#alone(async () => {
      if (this.cluster === cluster) return;
      const promise = this.current;
      if (promise?.asker !== asker || promise.cluster !== cluster) {
        throw new CaucusError(
          "wrong_cluster",
          `this node has not promised to join cluster ${cluster}`,
        );
      }
      await this.#adopt(cluster, undefined);
    });
  }

  /**
   * Fulfils this node's own promise. `create` writes the first log entries durably. Safe to repeat.
   */
  create(cluster: ClusterId, create: (promise: BootstrapPromise) => Promise<void>): Promise<void> {
    return this.#alone(async () => {
      if (this.cluster === cluster) return;
      const promise = this.current;
      if (promise?.cluster !== cluster || promise.asker !== this.#parts.self.key) {
        throw conflict(`this node has no bootstrap promise of its own for cluster ${cluster}`);
      }
      await create(promise);
      await this.#adopt(cluster, undefined);
    });
  }

  /**
   * Call before asking an existing cluster to add this node: from then on, the node promises itself
   * to no other cluster. Returns false if the node has already given a promise or belongs to a
   * cluster.
   */
  startJoining(cluster: ClusterId): Promise<boolean> {
    return this.#alone(async () => {
      if (this.cluster !== undefined || this.current !== undefined) return false;
      this.#joining = cluster;
      return true;
    });
  }

  stopJoining(): void {
    this.#joining = undefined;
  }

  /** Call when the leader of the cluster passed to `startJoining` has added this node. */
  joined(cluster: ClusterId, isDiscovered: boolean): Promise<void> {
    return this.#alone(async () => {
      if (this.#joining !== cluster) throw conflict(`this node is not joining cluster ${cluster}`);
      await this.#adopt(cluster, { kind: "joining", ...(isDiscovered ? { nominated: true } : {}) });
    });
  }

  async #adopt(cluster: ClusterId, intention: Intention | undefined): Promise<void> {
    const { adopted, identity, self } = this.#parts;
    // A crash between these writes is harmless: a member ignores promises, and "joining" only makes
    // it ask again.
    if (intention !== undefined) await writeIntention(identity, intention);
    await identity.joinCluster(cluster);
    const isFounder = readPromise(identity)?.asker === self.key;
    if (intention === undefined && !isFounder) await writeIntention(identity, undefined);
    this.#joining = undefined;
    adopted(cluster);
  }

  #problemWith(request: BootstrapPromise): string | undefined {
    const { identity, self } = this.#parts;
    // While this node is asking one cluster to add it, it promises itself to no other. Otherwise it
    // could end up in two clusters, because the first one may already be adding it.
    if (this.#joining !== undefined && this.#joining !== request.cluster)
      return `it is asking to join cluster ${this.#joining}`;
    const labels = new Set<number>();
    for (const member of request.members) {
      if (labels.has(member.label)) return `label ${member.label} is used by two nodes`;
      labels.add(member.label);
    }
    const listed = request.members.find((member) => member.key === self.key);
    if (listed === undefined) return `its key, ${self.key}, is not listed`;
    if (listed.label !== self.label) {
      return `it is node ${self.label}, not node ${listed.label}`;
    }
    const current = readPromise(identity);
    if (current === undefined || current.asker === request.asker) return undefined;
    const asker = current.members.find((member) => member.key === current.asker);
    const name = asker === undefined ? `key ${current.asker}` : describeMember(asker);
    return `it has promised to join the cluster of ${name}, and only that node can withdraw the promise`;
  }

  #alone<T>(step: () => Promise<T>): Promise<T> {
    const result = this.#last.then(step);
    this.#last = result.catch(() => {});
    return result;
  }
}

/**
 * N45: explains why a node that is returning to `cluster` neither creates nor joins another one.
 */
export function describeReturn(cluster: ClusterId): string {
  return (
    `caucus rejoin has prepared this node to return to cluster ${cluster}, so it neither creates nor ` +
    "joins another one; to change that, start it with an empty data directory"
  );
}

function promiseFields(promise: BootstrapPromise): Record<string, string | number> {
  return {
    cluster: promise.cluster,
    asker: promise.asker,
    members: promise.members.map((member) => member.label).join(","),
  };
}

function conflict(message: string): CaucusError {
  const reason = "already_in_cluster";
  return new CaucusError("conflict", message, { outcome: "not_applied", reason });
}
