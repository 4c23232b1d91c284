/**
 * Finds out whether the members of the cluster hold the same data (K70). The leader names a span of
 * revisions. Every member computes its hash from its own state, tells the leader, and learns the
 * hashes of the others.
 */
import { CaucusError } from "@caucus/base";
import {
  oldestRevision,
  type RevisionSpan,
  readCounters,
  STATE_LEVEL,
  type StateReader,
} from "@caucus/kv";
import { type Member, type MemberKey, memberOf } from "@caucus/raft";
import type {
  ComparedHashes,
  ComparedSpan,
  HashReport,
  MemberHash,
} from "../../admin/admin-reports.ts";
import { askMember } from "../../admin/ask-member.ts";
import { HASH_HISTORY } from "../../readers/hash-history.ts";
import type { RaftMember } from "../../replica/raft-member.ts";
import type { NodeContext } from "../../runtime/node-context.ts";
import { refuseIfStopping } from "../../runtime/readers.ts";
import {
  type Difference,
  describeDamage,
  findDifference,
  isOutvoted,
  nextSpan,
} from "./comparison-rules.ts";

/** Time from the end of one comparison to the beginning of the next one, in ms. */
const COMPARE_EVERY_MS = 600_000;
/** How often a member tells the leader its hash and asks for those of the others, in ms. */
const ASK_EVERY_MS = 2_000;
const ANSWER_TIMEOUT_MS = 5_000;
/**
 * How long a member waits for hashes that could show who is right, after it has its own, in ms.
 * Members that are away send none.
 */
const VERDICT_WAIT_MS = 60_000;

export interface HistoryComparisonParts
  extends Pick<NodeContext, "calls" | "logger" | "self">,
    HashSpanParts {
  readonly raft: Pick<RaftMember, "configuration" | "route">;
  /** N94: ends this member for good. */
  readonly outvoted: (verdict: string) => void;
}

/** One comparison, as far as this member knows. */
interface Round {
  readonly span: ComparedSpan;
  /** The oldest readable revision when this member learned of the round. */
  readonly oldestThen: number;
  readonly hashes: Map<MemberKey, number>;
  /** When this member had its hash, or found that it can't compute it; undefined until then. */
  endedMs: number | undefined;
  /** Whether a backup has found a difference since. Then this round proves nothing any more. */
  isOutdated?: boolean;
}

/** Every member runs one. A new leader continues with the round that it knows. */
export class HistoryComparison {
  readonly #parts: HistoryComparisonParts;
  #round: Round | undefined;
  #difference: Difference | undefined;
  /** Why this member can't read its own data; nearly always undefined. */
  #damage: string | undefined;
  #comparedRevision = 0;

  constructor(parts: HistoryComparisonParts) {
    this.#parts = parts;
  }

  /** A warning for operators. It remains until a later comparison finds no difference. */
  get warning(): string | undefined {
    return this.#damage ?? this.#difference?.message;
  }

  /** Whether this member's data differs from that of most others, or may be the wrong one. */
  get isSuspect(): boolean {
    const { self } = this.#parts;
    return this.#damage !== undefined || this.#difference?.suspects.includes(self.key) === true;
  }

  /** The latest revision at which another member held the same data as this one; 0 until then. */
  get comparedRevision(): number {
    return this.#comparedRevision;
  }

  /** Resolves when the node stops. */
  async run(): Promise<void> {
    const { signal, sleep } = this.#parts;
    while (!signal.aborted) {
      await this.#exchange();
      const isHashed = await this.#hash();
      // Tell the others at once.
      if (!isHashed) await sleep(ASK_EVERY_MS);
    }
  }

  /**
   * Raises the alarm for what a backup has found. The other members learn of it from the next
   * comparison, which begins early.
   */
  differed(revision: number, hashes: readonly MemberHash[]): void {
    const { logger, raft } = this.#parts;
    // Backups that fail again and again must not keep a long comparison from ending.
    if (this.#difference !== undefined) return;
    const span = { oldest: revision, latest: revision };
    this.#difference = findDifference(span, hashes, raft.configuration());
    if (this.#difference !== undefined) logger.warn(this.#difference.message);
    if (this.#round !== undefined) this.#round.isOutdated = true;
    this.#endIfOutvoted(hashes);
  }

  #endIfOutvoted(hashes: readonly MemberHash[]): void {
    const { outvoted, raft, self } = this.#parts;
    if (this.#difference !== undefined && isOutvoted(self.key, hashes, raft.configuration()))
      outvoted(this.#difference.message);
  }

  /** Answers a member that believes this node leads. */
  answer({ hash, isOutdated, key, span }: HashReport): ComparedHashes {
    const round = this.#round;
    if (round === undefined) return { hashes: [] };
    const isMember = memberOf(this.#parts.raft.configuration(), key) !== undefined;
    const isCurrent = span !== undefined && isSame(span, round.span);
    if (hash !== undefined && isMember && isCurrent) round.hashes.set(key, hash);
    if (isOutdated === true && isMember && isCurrent) round.isOutdated = true;
    return { span: round.span, hashes: this.#hashesOf(round) };
  }

  async #exchange(): Promise<void> {
    const { raft, state } = this.#parts;
    if (readCounters(state).level < STATE_LEVEL.history) return;
    const route = raft.route();
    if (route.kind === "self") this.#beginIfDue();
    else if (route.kind === "other") await this.#ask(route.leader);
    if (this.#round !== undefined && !this.#round.isOutdated) this.#judge(this.#round);
  }

  #beginIfDue(): void {
    const { clock, raft, state } = this.#parts;
    const last = this.#round;
    const isOpen =
      last !== undefined &&
      !last.isOutdated &&
      (last.endedMs === undefined || clock.monotonicMs() < last.endedMs + COMPARE_EVERY_MS);
    if (isOpen || raft.configuration().members.length < 2) return;
    const counters = readCounters(state);
    const readable = { oldest: oldestRevision(counters), latest: counters.revision };
    const advanced = readable.oldest - (last?.oldestThen ?? readable.oldest);
    this.#enter({ ...nextSpan(readable, advanced), round: (last?.span.round ?? 0) + 1 });
  }

  async #ask(leader: Member): Promise<void> {
    const { calls, self } = this.#parts;
    const { key } = self;
    const limits = { beginWithinMs: ANSWER_TIMEOUT_MS, timeoutMs: ANSWER_TIMEOUT_MS };
    const own = this.#round;
    const report = {
      key,
      span: own?.span,
      hash: own?.hashes.get(key),
      isOutdated: own?.isOutdated,
    };
    const answer = await askMember(calls, leader, "compare-history", report, limits).catch(
      () => undefined,
    );
    const span = answer?.result.span;
    if (answer === undefined || span === undefined) return;
    const round =
      this.#round !== undefined && isSame(span, this.#round.span) ? this.#round : this.#enter(span);
    for (const known of answer.result.hashes) {
      // The leader may still have a hash from before this node was restarted.
      if (known.key !== key) round.hashes.set(known.key, known.hash);
    }
  }

  #enter(span: ComparedSpan): Round {
    const oldestThen = oldestRevision(readCounters(this.#parts.state));
    this.#round = { span, oldestThen, hashes: new Map(), endedMs: undefined };
    return this.#round;
  }

  /** Computes this member's hash if it is missing. Returns whether there is a new one. */
  async #hash(): Promise<boolean> {
    const { clock, logger, self } = this.#parts;
    const round = this.#round;
    if (round === undefined || round.endedMs !== undefined) return false;
    try {
      round.hashes.set(self.key, await hashSpan(this.#parts, round.span));
      this.#damage = undefined;
    } catch (thrown) {
      const { code, message } = CaucusError.from(thrown);
      // This member has yet to apply these revisions, or stops.
      if (code === "future_revision" || code === "unavailable") return false;
      if (code !== "compacted") {
        this.#damage = describeDamage(message);
        logger.error(this.#damage);
      }
    }
    round.endedMs = clock.monotonicMs();
    return round.hashes.has(self.key);
  }

  /** N91: raises the alarm, or ends it once none of its suspects differs any more. */
  #judge(round: Round): void {
    const { clock, logger, raft, self } = this.#parts;
    const { endedMs, span } = round;
    const configuration = raft.configuration();
    const hashes = this.#hashesOf(round);
    const equal = hashes.filter(({ hash }) => hash === round.hashes.get(self.key));
    if (equal.length > 1) this.#comparedRevision = span.latest;
    const missing = configuration.members.filter(({ key }) => !round.hashes.has(key));
    const last = this.#difference;
    const found = findDifference(span, hashes, configuration);
    if (found !== undefined) {
      const isEarly = endedMs === undefined || clock.monotonicMs() < endedMs + VERDICT_WAIT_MS;
      const isDecided = found.hasMajority || isOutvoted(self.key, hashes, configuration);
      if (!isDecided && missing.length > 0 && isEarly) return;
      this.#difference = found;
      if (found.message !== last?.message) logger.warn(found.message);
      this.#endIfOutvoted(hashes);
      return;
    }
    if (last === undefined) return;
    const isAlone = hashes.length < 2 && missing.length > 0;
    if (isAlone || missing.some(({ key }) => last.suspects.includes(key))) return;
    this.#difference = undefined;
    logger.info("the data of the members is the same again");
  }

  /** The hashes of those who are still members. */
  #hashesOf({ hashes }: Round): readonly MemberHash[] {
    const configuration = this.#parts.raft.configuration();
    return [...hashes]
      .filter(([key]) => memberOf(configuration, key) !== undefined)
      .map(([key, hash]) => ({ key, hash }));
  }
}

function isSame(one: ComparedSpan, other: ComparedSpan): boolean {
  return one.round === other.round && one.oldest === other.oldest && one.latest === other.latest;
}

/** Each step is followed by a pause of this many times its duration. */
const PAUSE_PER_STEP = 10;

export interface HashSpanParts extends Pick<NodeContext, "clock" | "readers" | "signal" | "sleep"> {
  readonly state: StateReader;
}

/**
 * Computes the hash of a span of revisions in the background, with at most a tenth of a core. For a
 * million keys, that takes some minutes.
 * @throws CaucusError `internal` if the data of this node is damaged
 */
function hashSpan(
  { clock, readers, signal, sleep, state }: HashSpanParts,
  { latest, oldest }: RevisionSpan,
): Promise<number> {
  let beganMs = 0;
  return readers.run(
    HASH_HISTORY,
    { oldest, latest },
    {
      state,
      revision: latest,
      check() {
        refuseIfStopping(signal);
        beganMs = clock.monotonicMs();
      },
      pause: () => sleep(PAUSE_PER_STEP * (clock.monotonicMs() - beganMs)),
    },
  );
}
