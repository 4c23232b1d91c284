import { canRetentionFallBack, isSwept, readCounters, readSpaceUse } from "@caucus/kv";
import { type DiskSpace, type DiskState, isShortOfRoom } from "@caucus/storage";
import type { DiskOrders, DiskReport } from "../../admin/admin-reports.ts";
import { askMember } from "../../admin/ask-member.ts";
import { diskWarning } from "../../api/disk-words.ts";
import type { MemberContext } from "../member-job.ts";
import { DeletionGate } from "./deletion-gate.ts";
import { limitsOfDisk } from "./disk-rules.ts";
import { LeaderDisks } from "./leader-disks.ts";

const LOOK_EVERY_MS = 1_000;
const LOOK_CLOSELY_EVERY_MS = 100;
/** How often a member with plenty of room asks the leader whether the retention has fallen back, in ms. */
const ASK_EVERY_MS = 5_000;
const REPORT_LIMITS = { beginWithinMs: 1_000, timeoutMs: 1_000 };
/** Pause after asking the engine for room, in ms. It doubles while nothing is being removed. */
const RECLAIM_PAUSE_MS = 1_000;
const RECLAIM_PAUSE_MS_MAX = 600_000;
/** The least pause on a disk that is only low, where clients go on writing. */
const LOW_RECLAIM_PAUSE_MS = 15_000;
/** Once the pause has grown to this, in ms, the engine has had three chances to give room back. */
const OVERDUE_PAUSE_MS = 4_000;

const COMPACTED =
  "a deletion has compacted the history at its own revision, because the disks had no space for the deleted values";

const NO_ORDERS: DiskOrders = { mustFollow: false, neededAfter: 0 };

type DiskKeeperParts = Omit<MemberContext, "routing" | "time" | "writes">;

/**
 * Watches the room on this member's disk, and tells Raft and the leader about it. While the disk is
 * low or full, frees what is no longer needed. See docs/design/storage.md.
 */
export class DiskKeeper {
  readonly leader: LeaderDisks;
  readonly deletions: DeletionGate;
  readonly #parts: DiskKeeperParts;
  #orders = NO_ORDERS;
  #logged: DiskState = "ok";
  #wasPlentiful = true;
  #isReporting = false;
  #askDueMs = -Infinity;

  constructor(parts: DiskKeeperParts) {
    this.#parts = parts;
    this.leader = new LeaderDisks(parts);
    this.deletions = new DeletionGate(parts, () => this.leader.limits.copyingBytesMax);
  }

  /** N152: whether this node takes no entries, to save what is left of its reserve. */
  get isPaused(): boolean {
    if (this.#state !== "exhausted" || this.#orders.mustFollow) return false;
    return this.#parts.raft.driver.view().role !== "leader";
  }

  /** N340: as the leader has last said, which may be this node. */
  get isHistoryTooLarge(): boolean {
    return this.#orders.isHistoryTooLarge === true;
  }

  get warning(): string | undefined {
    const { space } = this.#parts;
    return space && diskWarning(space.reading);
  }

  /** Resolves when the node stops. */
  async run(): Promise<void> {
    const { space } = this.#parts;
    await Promise.all([this.#watch(), space && this.#makeRoom(space)]);
  }

  /** Answers the report of a member. */
  answer(report: DiskReport): DiskOrders {
    const orders = this.leader.report(report);
    this.#tellRaft();
    return orders;
  }

  get #state(): DiskState {
    return this.#parts.space?.reading.state ?? "ok";
  }

  async #watch(): Promise<void> {
    const { raft, self, signal, logger, sleep, space, state } = this.#parts;
    let use = readSpaceUse(state);
    let writtenBytes = use.spentBytes;
    while (!signal.aborted) {
      const report = {
        key: self.key,
        state: this.#state,
        ...limitsOfDisk(space?.reading, writtenBytes),
      };
      const { compactingRevision } = use;
      use = readSpaceUse(state);
      if (use.compactingRevision > compactingRevision)
        logger.warn(COMPACTED, { revision: use.compactingRevision });
      // The next reading shows what is applied now, unless much of that still waits for the disk.
      if (state.isBackedUp?.() !== true) writtenBytes = use.spentBytes;
      const orders = this.answer(report);
      if (raft.route().kind === "self") {
        this.#orders = orders;
        this.leader.act(orders);
      } else void this.#report(report);
      this.#log();
      await sleep(space?.reading.isNearlyFull ? LOOK_CLOSELY_EVERY_MS : LOOK_EVERY_MS);
      await space?.look();
    }
  }

  async #report(report: DiskReport): Promise<void> {
    const { calls, clock, raft, state } = this.#parts;
    const route = raft.route();
    if (route.kind !== "other" || this.#isReporting) return;
    const isPlentiful = report.state === "ok" && report.copyingBytesMax === undefined;
    const nowMs = clock.monotonicMs();
    if (isPlentiful && this.#wasPlentiful) {
      if (nowMs < this.#askDueMs) return;
      this.#askDueMs = nowMs + ASK_EVERY_MS;
      if (!canRetentionFallBack(state)) return;
    }
    this.#isReporting = true;
    this.#wasPlentiful = isPlentiful;
    this.#orders = await askMember(calls, route.leader, "report-disk", report, REPORT_LIMITS).then(
      ({ result }) => result,
      () => NO_ORDERS,
    );
    this.#isReporting = false;
    this.#tellRaft();
  }

  #tellRaft(): void {
    this.#parts.raft.driver.setFullDisks({ members: this.leader.full, isPaused: this.isPaused });
    if (this.isPaused) this.#parts.applied.giveUp();
  }

  #log(): void {
    const { logger } = this.#parts;
    const { warning } = this;
    if (this.#state === this.#logged) return;
    this.#logged = this.#state;
    if (warning === undefined) logger.info("the disk of this node has room again");
    else logger.warn(warning, { state: this.#logged });
  }

  /** N153: drops the log that nobody needs, and has the engine give back what was removed. */
  async #makeRoom(space: DiskSpace): Promise<void> {
    const { clock, raft, signal, sleep, state } = this.#parts;
    let last = { removed: "", atMs: -Infinity, pauseMs: 0 };
    const sweptAtStart = readCounters(state).history.sweptRevision;
    for (; !signal.aborted; await sleep(RECLAIM_PAUSE_MS)) {
      if (this.#state === "ok") {
        last = { ...last, removed: "" };
        continue;
      }
      const { history } = readCounters(state);
      const { isReceivingSnapshot } = raft.driver.status();
      if (isReceivingSnapshot) continue;
      const removed = `${history.sweptRevision} ${isSwept(history)} ${this.#state}`;
      const isNew = removed !== last.removed;
      const isFull = isShortOfRoom(this.#state);
      const waitMs = Math.max(isNew ? 0 : last.pauseMs, isFull ? 0 : LOW_RECLAIM_PAUSE_MS);
      if (clock.monotonicMs() < last.atMs + waitMs) continue;
      if (isFull) raft.driver.compact(this.#orders.neededAfter);
      // A paused member is not ready anyway, and no majority needs it.
      const isOverdue = this.isPaused && !isNew && last.pauseMs >= OVERDUE_PAUSE_MS;
      // Only after a removal since this start, or a node full of live data would start anew for ever.
      space.reclaim({ mayReopen: isOverdue && history.sweptRevision > sweptAtStart });
      const pauseMs = isNew ? RECLAIM_PAUSE_MS : Math.min(2 * last.pauseMs, RECLAIM_PAUSE_MS_MAX);
      last = { removed, atMs: clock.monotonicMs(), pauseMs };
    }
  }
}
