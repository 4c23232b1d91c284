/** What the adapters use of a member. Unlike the released interfaces, it has nothing optional. */
import type { LockListing } from "@caucus/kv";
import type { Throttle } from "@caucus/kv/internal";
import type { ReadTask } from "../../runtime/readers.ts";
import type { Caller, Hold } from "../caller.ts";
import type { ClusterAdministration, KeyValues, TaskOptions } from "../kv-service.ts";
import type { LeaseOptions, Leases } from "../lease-service.ts";
import type { TrafficQuery } from "../load-reports.ts";
import type { MemberSurvey } from "../member-report.ts";
import type { ConsulReads } from "./consul-reads.ts";

/** Its `list` honours the internal options too. */
export interface MemberStore extends KeyValues, Leases {
  readonly consul: ConsulReads;
  listLocks(after: Uint8Array, limit: number, options?: LeaseOptions): Promise<LockListing>;
  /** Runs a read of many steps behind the read barrier. */
  runTask<Input, Result>(
    task: ReadTask<Input, Result>,
    input: Input,
    options: TaskOptions,
  ): Promise<Result>;
}

export interface MemberApi extends MemberStore, ClusterAdministration {
  survey(): Promise<readonly MemberSurvey[]>;
  /** Like `survey`, with the traffic in each report. */
  surveyTraffic(query: TrafficQuery): Promise<readonly MemberSurvey[]>;
  /** From the local state; empty while the node serves nothing. */
  throttles(): readonly Throttle[];
}

/** Every caller that a server makes is one. */
export interface MemberCaller extends Caller {
  readonly keyValues: MemberStore;
  readonly leases: MemberStore;
  hold(...of: [...Parameters<Caller["hold"]>, isStream?: boolean]): Hold;
}

/** The services that need no wrapper. */
export const OWN_SERVICES: WeakSet<object> = new WeakSet();
