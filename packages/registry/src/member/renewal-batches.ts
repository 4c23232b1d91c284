import { CaucusError } from "@caucus/base";
import { REGISTRY_LIMITS } from "@caucus/kv";

/** Renewals of this time go to the leader in one call. */
const GATHER_MS = 50;
/** One for each node, and some for those that only ask. */
const WAITING_MAX: number = 2 * REGISTRY_LIMITS.nodes;
const NODES_MAX = 1_000;

interface Batch {
  readonly nodes: Set<string>;
  readonly sent: Promise<number>;
}

/** Passes the renewals that reach a member on to its leader. */
export class RenewalBatches {
  readonly #send: (nodes: readonly string[]) => Promise<number>;
  #open: Batch | undefined;
  #waiting = 0;

  constructor(send: (nodes: readonly string[]) => Promise<number>) {
    this.#send = send;
  }

  /** See `ClusterLink.renew`. */
  async renew(node: string | undefined): Promise<number> {
    if (this.#waiting >= WAITING_MAX) {
      throw CaucusError.overloaded(`${WAITING_MAX} renewals of presence wait for the leader`);
    }
    const batch =
      this.#open !== undefined && this.#open.nodes.size < NODES_MAX ? this.#open : this.#begin();
    if (node !== undefined) batch.nodes.add(node);
    this.#waiting++;
    return await batch.sent.finally(() => this.#waiting--);
  }

  #begin(): Batch {
    const nodes = new Set<string>();
    const sent = new Promise((resolve) => setTimeout(resolve, GATHER_MS)).then(() => {
      if (this.#open?.nodes === nodes) this.#open = undefined;
      return this.#send([...nodes]);
    });
    this.#open = { nodes, sent };
    return this.#open;
  }
}
