import type { DiskState } from "@caucus/storage";
import type { TrafficReport } from "./load-reports.ts";

export interface MemberEvent {
  /** By the wall clock of the member that tells it. */
  readonly atMs: number;
  readonly text: string;
}

/** What a member says about itself. Counters begin when its process starts. */
export interface MemberReport {
  readonly appliedIndex: number;
  readonly revision: number;
  /** Linearizable ones. */
  readonly reads: number;
  /** Batches that it has committed as the leader, and synced, with the sums of their times. */
  readonly commits: number;
  readonly commitMs: number;
  readonly syncs: number;
  readonly syncMs: number;
  readonly disk?:
    | { readonly state: DiskState; readonly sizeBytes: number; readonly freeBytes: number }
    | undefined;
  /** As in its readiness. */
  readonly warnings: readonly string[];
  readonly events: readonly MemberEvent[];
  /** Only if it was asked for. */
  readonly traffic?: TrafficReport | undefined;
}

export interface MemberSurvey {
  readonly label: number;
  /** Undefined if it has not answered. */
  readonly report: MemberReport | undefined;
}
