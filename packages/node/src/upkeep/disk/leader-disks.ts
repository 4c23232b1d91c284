import {
  decodeCommand,
  isSwept,
  type LeaderStamps,
  needsDiskSpace,
  readCounters,
} from "@caucus/kv";
import { type LogIndex, type MemberKey, memberOf } from "@caucus/raft";
import type { WriteRefusal } from "@caucus/rpc";
import { isShortOfRoom } from "@caucus/storage";
import type { DiskOrders, DiskReport } from "../../admin/admin-reports.ts";
import { MEMBER_DISKS, PUTS_REFUSED } from "../../api/disk-words.ts";
import type { MemberContext } from "../member-job.ts";
import {
  type ClusterDisks,
  lacksRoom,
  limitsOfCluster,
  ordersFor,
  type SpaceLimits,
} from "./disk-rules.ts";
import { HistoryFallback } from "./history-fallback.ts";

/** A member that has not reported for so long, in ms, has room again or is gone. */
const REPORT_LIFE_MS = 5_000;
/** After so long, in ms, a new leader has heard from the members whose disks are full. */
const HEARD_ALL_MS = 500;
/** Pause after a hand-over has failed, in ms. No write is taken during an attempt. */
const HAND_OVER_EVERY_MS = 5_000;

export type LeaderDisksParts = Pick<
  MemberContext,
  "clock" | "logger" | "raft" | "reachableMs" | "self" | "state"
>;

/**
 * What a leader does about full disks: it refuses puts, hands over, and tells exhausted members
 * whether to follow. None of it is replicated, so there is no alarm that anybody has to clear.
 */
export class LeaderDisks {
  /** Writes refused for lack of room. */
  refusedCount = 0;
  /** What deletions may take. Also kept while this node follows, so that it has them once it leads. */
  limits: SpaceLimits = {};
  readonly #parts: LeaderDisksParts;
  /** Only of members. Includes this node's own. */
  readonly #reports = new Map<MemberKey, DiskReport & { atMs: number }>();
  readonly #fallback: HistoryFallback;
  #refusal: WriteRefusal | undefined;
  #refusingFrom: LogIndex = Infinity;
  #followedMs: number;
  #handOverFailedMs = -Infinity;
  /** The last compaction of the history, and the log index by which it was swept. */
  #swept = { revision: 0, index: 0 };

  constructor(parts: LeaderDisksParts) {
    this.#parts = parts;
    this.#fallback = new HistoryFallback(parts);
    this.#followedMs = parts.clock.monotonicMs();
  }

  get isRefusing(): boolean {
    return this.#refusal === "disk-full";
  }

  /** The members whose disks are known to be full. */
  get full(): ReadonlySet<MemberKey> {
    const full = [...this.#reports].filter(([, { state }]) => isShortOfRoom(state));
    return new Set(full.map(([key]) => key));
  }

  /** Why a valid command must not be proposed now; nearly always undefined, and then at no cost. */
  refusalOf(data: Uint8Array): WriteRefusal | undefined {
    if (this.#refusal === undefined || !needsDiskSpace(decodeCommand(data).command))
      return undefined;
    if (this.isRefusing) this.refusedCount += 1;
    return this.#refusal;
  }

  /** Adds the limits of disk space to the timestamps of an entry. */
  stamp(times: LeaderStamps): LeaderStamps {
    const { compactingBytesMax, copyingBytesMax } = this.limits;
    if (copyingBytesMax === undefined) return times;
    const { dateMs, elapsedMs, leaderTimeMs } = times;
    return { leaderTimeMs, elapsedMs, dateMs, copyingBytesMax, compactingBytesMax };
  }

  /** Takes the report of a member, or of this node. The orders only count if this node leads. */
  report({ compactingBytesMax, copyingBytesMax, key, state }: DiskReport): DiskOrders {
    const { clock, raft, self } = this.#parts;
    const atMs = clock.monotonicMs();
    for (const [reporter, report] of this.#reports) {
      if (atMs - report.atMs > REPORT_LIFE_MS) this.#reports.delete(reporter);
    }
    if (memberOf(raft.configuration(), key))
      this.#reports.set(key, { key, state, copyingBytesMax, compactingBytesMax, atMs });
    const disks = this.#disks();
    this.#decide(disks, atMs);
    this.limits = limitsOfCluster(disks, this.#reports.get(self.key) ?? {});
    if (raft.driver.view().role !== "leader") this.#fallback.forget();
    else if (key === self.key) this.#fallback.look(disks, atMs);
    const orders = ordersFor(disks, key, this.#refusingFrom);
    return { ...orders, isHistoryTooLarge: this.#fallback.isInForce };
  }

  /** Call this regularly while this node leads, once Raft knows which disks are full. */
  act({ neededAfter }: DiskOrders): void {
    const { raft, self, state } = this.#parts;
    if (this.full.has(self.key)) this.#handOver();
    if (![...this.#reports.values()].some((report) => report.state === "exhausted")) return;
    // N153: a member that has no room for the puts it has missed may have room for what deletes and
    // compaction have left of them. Without the log, it is sent a snapshot.
    const { history } = readCounters(state);
    const revision = history.compactedRevision;
    if (isSwept(history) && revision > this.#swept.revision) {
      this.#swept = { revision, index: raft.driver.view().appliedIndex };
    }
    // At every look, because the others may still have needed the log at the last one.
    raft.driver.compact(Math.min(this.#swept.index, neededAfter));
  }

  /** Sentences about the disks of all members but `asker`, which tells about its own. */
  explain(asker: MemberKey): readonly string[] {
    const lines = this.#parts.raft.configuration().members.flatMap(({ key, label }) => {
      const report = key === asker ? undefined : this.#reports.get(key);
      return report === undefined || report.state === "ok"
        ? []
        : `the disk of node ${label} ${MEMBER_DISKS[report.state]}`;
    });
    return this.isRefusing ? [PUTS_REFUSED, ...lines] : lines;
  }

  #disks(): ClusterDisks {
    const { raft, reachableMs } = this.#parts;
    const { configuration, peers } = raft.driver.status();
    const members = peers.map((peer) => ({
      ...peer,
      state: "ok" as const,
      ...this.#reports.get(peer.key),
    }));
    return { configuration, members, reachableMs };
  }

  #decide(disks: ClusterDisks, nowMs: number): void {
    const { logger, raft, self } = this.#parts;
    const { lastIndex, role } = raft.driver.view();
    if (role !== "leader") this.#followedMs = nowMs;
    if (role === "leader" && lacksRoom(disks)) {
      if (!this.isRefusing) logger.warn(PUTS_REFUSED);
      this.#refusal = "disk-full";
      this.#refusingFrom = Math.min(this.#refusingFrom, lastIndex);
      return;
    }
    if (this.isRefusing && role === "leader") logger.info("writes that add data are taken again");
    // A node that was elected in spite of a full disk lets puts wait until it knows the other disks.
    const isUnsure = this.full.has(self.key) && nowMs - this.#followedMs < HEARD_ALL_MS;
    this.#refusal = isUnsure ? "handing-over" : undefined;
    this.#refusingFrom = Infinity;
  }

  /** N151: hands over to a voter that has room, if there is one. */
  #handOver(): void {
    const { clock, logger, raft } = this.#parts;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#followedMs < HEARD_ALL_MS) return;
    if (nowMs - this.#handOverFailedMs < HAND_OVER_EVERY_MS) return;
    if (raft.driver.view().transferTarget !== undefined) return;
    const successor = raft.driver.successor();
    if (successor === undefined || this.full.has(successor)) return;
    this.#handOverFailedMs = nowMs;
    raft.driver.transferLeadership(successor, ({ kind }) => {
      if (kind === "transferred") this.#handOverFailedMs = -Infinity;
      logger.info("tried to hand over leadership, because the disk is full", { outcome: kind });
    });
  }
}
