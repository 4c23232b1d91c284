import { type Clock, putNewest } from "@caucus/base";
import type { LogIndex, MemberKey } from "@caucus/raft";
import type { JoinRequest } from "@caucus/rpc";

/** How long after its last request a learner still counts as wanting to vote, in ms. */
const ASKING_MS = 5_000;

/** Maximum number of remembered keys. The least recently updated one is evicted first. */
const KEYS_MAX = 1_024;

interface JoinRecord {
  readonly askedMs: number;
  readonly isDiscovered: boolean;
  readonly suspectIndex: LogIndex;
  /** The latest answer to its requests. */
  readonly answer: string;
}

/** What the leader remembers about nodes that ask to join or to vote. */
export class JoinHistory {
  readonly #clock: Clock;
  readonly #records = new Map<MemberKey, JoinRecord>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * All nodes that sent a request recently. The value is true if the node found the cluster by
   * gossip.
   */
  recentRequests(): ReadonlyMap<MemberKey, boolean> {
    const sinceMs = this.#clock.monotonicMs() - ASKING_MS;
    const recent = [...this.#records].filter(([, { askedMs }]) => askedMs >= sinceMs);
    return new Map(recent.map(([key, { isDiscovered }]) => [key, isDiscovered]));
  }

  /**
   * If the log reported in the member's last request was shorter than the log that the member had
   * acknowledged, returns the acknowledged index; otherwise 0.
   */
  suspectIndex(key: MemberKey): LogIndex {
    return this.#records.get(key)?.suspectIndex ?? 0;
  }

  lastAnswer(key: MemberKey): string | undefined {
    return this.#records.get(key)?.answer;
  }

  recordRequest({ isDiscovered, member: { key } }: JoinRequest): void {
    const askedMs = this.#clock.monotonicMs();
    const { answer = "its request is being processed", suspectIndex = 0 } =
      this.#records.get(key) ?? {};
    this.#put(key, { askedMs, isDiscovered, suspectIndex, answer });
  }

  /** `acknowledgedIndex`: the last log index that the leader knows to be durable on the member. */
  recordLog({ lastIndex, member: { key } }: JoinRequest, acknowledgedIndex: LogIndex): void {
    const record = this.#records.get(key);
    if (record === undefined) return;
    const suspectIndex = lastIndex < acknowledgedIndex ? acknowledgedIndex : 0;
    this.#put(key, { ...record, suspectIndex });
  }

  recordAnswer(key: MemberKey, answer: string): void {
    const record = this.#records.get(key);
    if (record !== undefined) this.#put(key, { ...record, answer });
  }

  #put(key: MemberKey, record: JoinRecord): void {
    putNewest(this.#records, key, record, KEYS_MAX);
  }
}
