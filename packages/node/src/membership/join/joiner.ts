import { assertNever, CaucusError, RELEASE } from "@caucus/base";
import type { ClusterId } from "@caucus/raft";
import type { JoinReply, JoinRequest } from "@caucus/rpc";
import type { NodeContext } from "../../runtime/node-context.ts";

/** Longer than `CHANGE_TIMEOUT_MS`, which the leader may need for the membership change, in ms. */
const JOIN_TIMEOUT_MS = 12_000;

/** Maximum number of redirects to a leader that one request follows. */
const HINTS_MAX = 3;

const IDENTIFY_TIMEOUT_MS = 2_000;

export type JoinAnswer =
  | Exclude<JoinReply, { kind: "not-leader" }>
  /** No member decided, and at least one runs a version with which this node can't communicate. */
  | { readonly kind: "other-version"; readonly message: string };

export interface JoinerParts
  extends Pick<NodeContext, "calls" | "releases" | "self" | "stateLevel"> {
  readonly placement?: NodeContext["placement"];
  /** The last index of this node's log; 0 if it is empty. */
  readonly lastIndex: () => number;
}

/** Asks the leader of a cluster to add this node, to make it a voter, or to record its address. */
export class Joiner {
  readonly #parts: JoinerParts;

  constructor(parts: JoinerParts) {
    this.#parts = parts;
  }

  /**
   * Makes one request, following redirects to the leader. `isDiscovered`: the node found the
   * cluster by gossip, and no operator told it to join. Never rejects.
   */
  async ask(
    cluster: ClusterId,
    addresses: readonly string[],
    isDiscovered: boolean,
  ): Promise<JoinAnswer> {
    const { lastIndex, placement, self, stateLevel } = this.#parts;
    const request: JoinRequest = {
      cluster,
      member: self,
      lastIndex: lastIndex(),
      isDiscovered,
      stateLevel,
      release: RELEASE,
      ...(placement && { placement }),
    };
    const open = [...new Set(addresses)];
    const asked = new Set<string>();
    let message = "none of its members answers";
    let otherVersion: string | undefined;
    for (let hints = 0; open.length > 0; ) {
      const address = open.shift() as string;
      if (asked.has(address)) continue;
      asked.add(address);
      const reply = await this.#askAt(address, request).catch((thrown: unknown) => {
        const error = CaucusError.from(thrown);
        message = `${address}: ${error.message}`;
        if (error.code === "unsupported") otherVersion = message;
      });
      if (reply === undefined) continue;
      switch (reply.kind) {
        case "member":
        case "wait":
        case "removed":
        case "refused":
          return reply;
        case "not-leader": {
          if (reply.leader === undefined) {
            message = "it has no leader";
            continue;
          }
          const hint = reply.leader.rpcAddress;
          message = `its leader, node ${reply.leader.label} at ${hint}, does not answer`;
          if (!asked.has(hint) && hints++ < HINTS_MAX) open.unshift(hint);
          continue;
        }
        default:
          assertNever(reply);
      }
    }
    if (otherVersion !== undefined) return { kind: "other-version", message: otherVersion };
    return { kind: "wait", message };
  }

  /** N57: identifies the node first, because an older leader would add this node, only to be refused by it. */
  async #askAt(address: string, request: JoinRequest): Promise<JoinReply> {
    const { calls, releases } = this.#parts;
    const identity = await calls.identify(address, IDENTIFY_TIMEOUT_MS);
    const objection = releases.objectionTo(identity);
    if (objection !== undefined) throw new CaucusError("unsupported", objection);
    return await calls.join(address, request, JOIN_TIMEOUT_MS);
  }
}
