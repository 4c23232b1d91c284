/**
 * N310: finds out whether a member was in another cluster before it lost its disk. `startRaft` has no
 * gossip, but the members of that cluster keep dialling this address. A call proves nothing, because the
 * port may just have been reused. So the caller is asked whom it knows here (docs/wire/node.md).
 */
import { CaucusError, parseAddress, printable, putNewest } from "@caucus/base";
import { type ClusterId, MEMBERS_MAX, type Member, type MemberKey } from "@caucus/raft";
import { type NodeCalls, RPC_DEFAULTS } from "@caucus/rpc";
import type { LocalNode } from "../assembly/local-node.ts";
import { writeMemory } from "../membership/join/intention.ts";

/** Within this time, a running member dials an address that has just begun to listen. */
export const REDIAL_MS: number = RPC_DEFAULTS.handshakeTimeoutMs + RPC_DEFAULTS.reconnectMaxMs;
/** The call of `Cluster.Admin` whose result lists the present and former members. */
export const LIST_MEMBERS = "list-raft-members";
const CALL_TIMEOUT_MS = 2_000;

/** The hosts at which a member may run without a secret. */
export function isLoopbackHost(host: string = ""): boolean {
  return /^(localhost|127(\.\d+){3}|::1)$/.test(host);
}

export interface FormerClusterParts {
  readonly node: LocalNode;
  readonly calls: Pick<NodeCalls, "admin" | "identify">;
  /** Whether this member founds its cluster alone, and is its only voter. No other one is ever stopped. */
  readonly isAlone: () => boolean;
  readonly warn: (message: string) => void;
}

export class FormerCluster {
  readonly #parts: FormerClusterParts;
  readonly #inquiries = new Map<string, Promise<void>>();
  /** The callers that have answered. They go on dialling twice a second. */
  readonly #answered = new Map<string, true>();

  constructor(parts: FormerClusterParts) {
    this.#parts = parts;
  }

  /** Call when a member of another cluster has dialled this address. */
  dialled(expectedKey: MemberKey, { rpcAddress }: Member): void {
    const { config, lifecycle } = this.#parts.node;
    const address = parseAddress(rpcAddress);
    // Without a secret, any local process can call, and must not make this one dial other machines.
    if (address === undefined || !(config.security || isLoopbackHost(address.host))) return;
    const caller = `${expectedKey.slice(0, 32)} ${rpcAddress}`;
    if (this.#answered.has(caller) || this.#inquiries.has(caller)) return;
    if (this.#inquiries.size >= MEMBERS_MAX) return;
    const inquiry = this.#inquire(rpcAddress, expectedKey).then((hasAnswered) => {
      this.#inquiries.delete(caller);
      if (hasAnswered) putNewest(this.#answered, caller, true, MEMBERS_MAX);
    });
    this.#inquiries.set(caller, inquiry);
    lifecycle.background(inquiry);
  }

  /** Asks the members in `join`, and those that an earlier start has found. Waits for callers too. */
  async check(): Promise<void> {
    const { config, promises } = this.#parts.node;
    const addresses = new Set([...config.join, ...promises.memory.peers]);
    const asked = [...addresses].map((address) => this.#inquire(address));
    await Promise.all([...asked, ...this.#inquiries.values()]);
  }

  /** Resolves with whether the member at `address` has answered. */
  async #inquire(address: string, expectedKey?: MemberKey): Promise<boolean> {
    const { promises, self, signal } = this.#parts.node;
    const answer = await this.#ask(address).catch(() => undefined);
    if (answer?.cluster === undefined || signal.aborted) return false;
    const { cluster, members } = answer;
    const isFormerSelf = ({ key, label, rpcAddress }: Member): boolean =>
      label === self.label &&
      key !== self.key &&
      (key === expectedKey || rpcAddress === self.rpcAddress);
    if (cluster !== promises.cluster && members.some(isFormerSelf))
      await this.#found(address, cluster);
    return true;
  }

  async #ask(
    address: string,
  ): Promise<{ cluster: ClusterId | undefined; members: readonly Member[] }> {
    const { calls } = this.#parts;
    const { cluster } = await calls.identify(address, CALL_TIMEOUT_MS);
    const request = { method: LIST_MEMBERS, body: "{}", beginWithinMs: CALL_TIMEOUT_MS };
    const reply = await calls.admin(address, request, CALL_TIMEOUT_MS);
    if (reply.kind === "failed") return { cluster, members: [] };
    const listed: readonly Member[] = JSON.parse(reply.result);
    // This throws for anything but a list of objects, which then counts as no answer.
    return { cluster, members: listed.map((member) => ({ ...member, key: member.key })) };
  }

  async #found(address: string, cluster: ClusterId): Promise<void> {
    const { isAlone, node, warn } = this.#parts;
    const { config, identity, lifecycle, promises, self } = node;
    const isNew = promises.cluster === undefined;
    const cause = printable(
      `${address} belongs to cluster ${cluster}, and knows member ${self.label} at ${self.rpcAddress} with another data directory`,
    );
    const repair = `call remove(${self.label}) on a member of that cluster, and start this one with ${isNew ? "" : "an empty dataDir and "}join: [${JSON.stringify(address)}]`;
    const otherwise = "If that cluster is no longer needed, stop its members";
    if (!isAlone()) {
      warn(
        `there may be two clusters: ${cause}. If this member has lost its disk, ${repair}. ${otherwise}`,
      );
      return;
    }
    const loss = isNew
      ? "so it creates no second cluster"
      : `and has created a second cluster, whose commands are only in ${config.dataDirectory}`;
    const message = `this member has lost its disk, ${loss}: ${cause}. To return, ${repair}. ${otherwise}, and start this one again`;
    // Once the old member is removed, nobody dials any more, so the next start must ask by itself.
    const peers = [...new Set([address, ...promises.memory.peers])].slice(0, MEMBERS_MAX);
    await writeMemory(identity, { ...promises.memory, peers });
    if (lifecycle.refusal === undefined)
      lifecycle.giveUp(new CaucusError("conflict", message, { reason: "refused_by_cluster" }));
  }
}
