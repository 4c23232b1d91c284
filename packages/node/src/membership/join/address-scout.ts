import { memberOf } from "@caucus/raft";
import type { MemberContext } from "../../upkeep/member-job.ts";

const LOOK_EVERY_MS = 250;
const CALL_TIMEOUT_MS = 1_000;

/**
 * Interval at which the addresses of `--join` are asked, in ms. It stays at the minimum while there
 * is no leader, and grows while there is one.
 */
const ASK_EVERY_MS_MIN = 250;
const ASK_EVERY_MS_MAX = 10_000;

/** Members that were reachable within this time are not searched for, in ms. */
const MISSED_MS = 200;

/**
 * N46: finds members that have moved away from the addresses in the configuration. If all have
 * moved, there is no leader to record their new addresses. So every member searches for the others
 * in gossip and at the addresses of `--join`.
 */
export class AddressScout {
  readonly #parts: MemberContext;
  #askEveryMs = ASK_EVERY_MS_MIN;
  #waitedMs = 0;

  constructor(parts: MemberContext) {
    this.#parts = parts;
  }

  async run(): Promise<void> {
    const { raft, rest, signal, sleep, transport } = this.#parts;
    for (let isSearching = true; !signal.aborted; ) {
      await (isSearching ? sleep : rest)(LOOK_EVERY_MS);
      this.#waitedMs += LOOK_EVERY_MS;
      const { members } = raft.configuration();
      const missed = members.filter(({ key }) => transport.silentMs(key) >= MISSED_MS);
      isSearching = missed.length > 0;
      if (isSearching) await this.#search(new Set(missed.map(({ key }) => key)));
      else this.#askEveryMs = ASK_EVERY_MS_MIN;
    }
  }

  async #search(missed: ReadonlySet<string>): Promise<void> {
    const { gossip, raft, transport } = this.#parts;
    for (const { key, isLive, rpcAddress } of gossip()) {
      if (!isLive || key === undefined || rpcAddress === undefined) continue;
      if (missed.has(key)) transport.suggest(key, rpcAddress);
    }
    if (this.#waitedMs < this.#askEveryMs) return;
    this.#waitedMs = 0;
    this.#askEveryMs =
      raft.leader() === undefined
        ? ASK_EVERY_MS_MIN
        : Math.min(2 * this.#askEveryMs, ASK_EVERY_MS_MAX);
    await Promise.all(this.#unexplained(missed).map((address) => this.#ask(address)));
  }

  /** Listed addresses, except those of members that are already reachable. */
  #unexplained(missed: ReadonlySet<string>): readonly string[] {
    const { join, raft } = this.#parts;
    const reached = raft.configuration().members.filter(({ key }) => !missed.has(key));
    const known = new Set(reached.map((member) => raft.addressOf(member)));
    return join.filter((address) => !known.has(address));
  }

  async #ask(address: string): Promise<void> {
    const { identify, raft, transport } = this.#parts;
    const identity = await identify(address, CALL_TIMEOUT_MS).catch(() => undefined);
    const key = identity?.member.key;
    if (key !== undefined && memberOf(raft.configuration(), key) !== undefined) {
      transport.suggest(key, address);
    }
  }
}
