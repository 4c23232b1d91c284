import { type MemberKey, memberOf, type PeerProgress, quorumValue } from "@caucus/raft";
import { HANGING_DISK_MS } from "../../replica/node-status.ts";
import type { MemberContext, MemberJob } from "../member-job.ts";

const LOOK_EVERY_MS = 500;
const PROBE_TIMEOUT_MS = 1_000;

/**
 * N334: makes a leader step down whose hung disk keeps a majority apart. A connection between members begins with
 * a write on both sides (T20), so a voter that restarts can't reach such a leader. Raft takes that voter for dead,
 * and keeps the leader for the sake of reads (R19), while the leader's other followers refuse to elect another.
 */
export class HungLeader implements MemberJob {
  readonly #parts: MemberContext;

  constructor(parts: MemberContext) {
    this.#parts = parts;
  }

  async run(): Promise<void> {
    const { logger, raft, rest, signal } = this.#parts;
    for (; !signal.aborted; await rest(LOOK_EVERY_MS)) {
      if (!this.#isStuck() || !(await this.#couldOthersServe()) || !this.#isStuck()) continue;
      logger.warn("stepping down, because the disk hangs and voters can't connect to this node");
      raft.driver.stepDown();
    }
  }

  #isStuck(): boolean {
    const { commitIndex, diskWaitMs, lastIndex, role } = this.#parts.raft.driver.view();
    return role === "leader" && diskWaitMs >= HANGING_DISK_MS && commitIndex < lastIndex;
  }

  /** Whether the others are a quorum with the voters that run unheard, and only with those. */
  async #couldOthersServe(): Promise<boolean> {
    const { raft, reachableMs, self } = this.#parts;
    const { configuration, peers } = raft.driver.status();
    const isQuorum = (keys: readonly MemberKey[]): boolean =>
      quorumValue(configuration, (key) => Number(keys.includes(key))) === 1;
    const others = peers.filter(({ key }) => key !== self.key);
    const isHeard = ({ lastContactMs }: PeerProgress): boolean => lastContactMs < reachableMs;
    const working = others
      .filter((peer) => isHeard(peer) && peer.lagMs < HANGING_DISK_MS)
      .map(({ key }) => key);
    if (isQuorum(working)) return false;
    const unheard = others.filter((peer) => !isHeard(peer)).map(({ key }) => key);
    const runs = await Promise.all(unheard.map((key) => this.#runs(key)));
    return isQuorum([...working, ...unheard.filter((_, place) => runs[place])]);
  }

  /** Asking who a node is takes no write. */
  async #runs(key: MemberKey): Promise<boolean> {
    const { identify, raft, transport } = this.#parts;
    const address = transport.addressOf(key) ?? memberOf(raft.configuration(), key)?.rpcAddress;
    if (address === undefined) return false;
    const identity = await identify(address, PROBE_TIMEOUT_MS).catch(() => undefined);
    return identity?.member.key === key;
  }
}
