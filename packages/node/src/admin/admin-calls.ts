/**
 * Calls that members make to the leader, because only the leader can carry them out. Requests and
 * results are sent as JSON. The leader checks every field of a request, and the caller checks every
 * field of the result.
 */

import { CaucusError, isInRange } from "@caucus/base";
import { type MembershipPolicy, PAUSED_LABELS_MAX, parseLeaseId } from "@caucus/kv";
import {
  ADDRESS_BYTES_MAX,
  type Configuration,
  MEMBERS_MAX,
  type Member,
  REMOVED_KEYS_MAX,
} from "@caucus/raft";
import { DISK_STATES } from "@caucus/storage";
import type {
  Explanation,
  LearnerRequest,
  MembershipRequest,
  MembershipResult,
  PolicyRequest,
  RemovalRequest,
} from "../api/cluster-administration.ts";
import {
  TRAFFIC_DEPTH_MAX,
  TRAFFIC_MEASURES,
  TRAFFIC_ROWS_MAX,
  type TrafficQuery,
} from "../api/load-reports.ts";
import type { MemberReport } from "../api/member-report.ts";
import type {
  ComparedHashes,
  ComparedSpan,
  DigestRequest,
  DiskOrders,
  DiskReport,
  HandOverNote,
  HashReport,
  MemberHash,
  VoterPace,
} from "./admin-reports.ts";
import {
  type Field,
  type Fields,
  flag,
  index,
  key,
  label,
  labels,
  listOf,
  objectOf,
  optional,
  problemWith,
  sha256,
  shown,
  text,
} from "./json-fields.ts";

export interface AdminCalls {
  readonly "add-learner": Call<LearnerRequest, MembershipResult>;
  readonly "change-membership": Call<MembershipRequest, MembershipResult>;
  readonly "remove-member": Call<RemovalRequest, MembershipResult>;
  readonly "set-membership-policy": Call<PolicyRequest, MembershipPolicy>;
  readonly "transfer-leadership": Call<{ readonly label?: number | undefined }, Nothing>;
  readonly explain: Call<{ readonly key: string }, Explanation>;
  /** Leases are sent as text, because JSON numbers lose digits. */
  readonly "renew-leases": Call<
    {
      readonly leases: readonly string[];
      /** Always true, and unread. A leader of 0.10.0 refuses a call without it. */
      readonly canBePartial?: boolean;
      /** The member that sends the call, and its term at that moment. */
      readonly asker?: { readonly key: string; readonly term: number };
    },
    LeaseTimes
  >;
  readonly "lease-time": Call<
    /** `after` is the applied index of the member that asks. */
    { readonly lease: string; readonly after?: number },
    { readonly remainingMs: number }
  >;
  readonly "renew-presences": Call<
    { readonly nodes: readonly string[] },
    { readonly index: number }
  >;
  readonly "compare-history": Call<HashReport, ComparedHashes>;
  /** Any member answers these two. */
  readonly "report-member": Call<
    { readonly key: string; readonly traffic?: TrafficQuery | undefined },
    MemberReport
  >;
  readonly "digest-keys": Call<DigestRequest, { readonly digest: string }>;
  /** From one voter to another. */
  readonly "ping-voter": Call<HandOverNote & { readonly key: string }, VoterPace>;
  readonly "report-disk": Call<DiskReport, DiskOrders>;
}

/** The time to live of each lease in ms; 0 if it does not exist. */
export interface LeaseTimes {
  readonly ttlsMs: readonly number[];
  /** The positions whose times mean nothing. Those leases are sent again. */
  readonly undecided?: readonly number[];
}

interface Call<Request, Result> {
  readonly request: Request;
  readonly result: Result;
}

export type Nothing = Readonly<Record<string, never>>;
export type AdminMethod = keyof AdminCalls;
export type AdminInput<Method extends AdminMethod> = AdminCalls[Method]["request"];
export type AdminResult<Method extends AdminMethod> = AdminCalls[Method]["result"];

/** Maximum number of leases in one call. */
export const RENEWED_LEASES_MAX = 1_000;

const address: Field = {
  allowed: `a string of at most ${ADDRESS_BYTES_MAX} characters`,
  accepts: (value) => typeof value === "string" && value.length <= ADDRESS_BYTES_MAX,
};
const lease: Field = {
  allowed: "the id of a lease as text",
  accepts: (value) => typeof value === "string" && parseLeaseId(value) !== undefined,
};
const diskState: Field = {
  allowed: `one of ${DISK_STATES.join(", ")}`,
  accepts: (value) => DISK_STATES.some((state) => state === value),
};
const time: Field = {
  allowed: "a time in ms",
  accepts: (value) => typeof value === "number" && value >= 0,
};
const keys = (countMax: number): Field => listOf("keys", key, countMax);
const texts: Field = listOf("strings", text, 1_000);

const member: Fields<Member> = { key, label, rpcAddress: address, apiAddress: address };
const configuration: Fields<Configuration> = {
  voters: keys(MEMBERS_MAX),
  outgoing: keys(MEMBERS_MAX),
  learners: keys(MEMBERS_MAX),
  learnersNext: keys(MEMBERS_MAX),
  members: listOf("members", objectOf("a member", member), MEMBERS_MAX),
  removed: keys(REMOVED_KEYS_MAX),
};
const hash: Field = {
  allowed: "an unsigned number of 32 bits",
  accepts: (value) => isInRange({ min: 0, max: 0xffff_ffff }, value),
};
const span: Fields<ComparedSpan> = { round: index, oldest: index, latest: index };
const memberHash: Fields<MemberHash> = { key, hash };
const membershipResult: Fields<MembershipResult> = {
  index,
  term: index,
  configuration: objectOf("a configuration", configuration),
};

const trafficQuery: Fields<TrafficQuery> = {
  depth: { allowed: "a depth", accepts: (value) => isInRange({ max: TRAFFIC_DEPTH_MAX }, value) },
  sort: {
    allowed: "a measure",
    accepts: (value) => TRAFFIC_MEASURES.some((each) => each === value),
  },
};
const rate: Field = { ...time, allowed: "a non-negative number" };
const trafficRow = objectOf("a row", {
  name: text,
  ...Object.fromEntries(TRAFFIC_MEASURES.map((measure) => [measure, rate])),
});
const trafficRows = listOf("rows", trafficRow, TRAFFIC_ROWS_MAX);

const FIELDS: {
  readonly [Method in AdminMethod]: {
    readonly request: Fields<AdminInput<Method>>;
    readonly result: Fields<AdminResult<Method>>;
  };
} = {
  "add-learner": {
    request: { label, address: optional(address), wait: optional(flag) },
    result: membershipResult,
  },
  "change-membership": {
    request: {
      voters: labels(MEMBERS_MAX),
      retainDropped: optional(flag),
      expectedConfigurationIndex: optional(index),
      force: optional(flag),
    },
    result: membershipResult,
  },
  "remove-member": {
    request: { label, expectedConfigurationIndex: optional(index), force: optional(flag) },
    result: membershipResult,
  },
  "set-membership-policy": {
    request: { automatic: optional(flag), readmit: optional(labels(PAUSED_LABELS_MAX)) },
    result: { automatic: flag, paused: labels(PAUSED_LABELS_MAX) },
  },
  "transfer-leadership": { request: { label: optional(label) }, result: {} },
  explain: {
    request: { key },
    result: { leader: texts, voters: texts, departure: texts, upgrade: texts },
  },
  "renew-leases": {
    request: {
      leases: listOf("leases", lease, RENEWED_LEASES_MAX),
      canBePartial: optional(flag),
      asker: optional(objectOf("a key and a term", { key, term: index })),
    },
    result: {
      ttlsMs: listOf("times", index, RENEWED_LEASES_MAX),
      undecided: optional(listOf("positions", index, RENEWED_LEASES_MAX)),
    },
  },
  "lease-time": { request: { lease, after: optional(index) }, result: { remainingMs: index } },
  "renew-presences": { request: { nodes: texts }, result: { index } },
  "report-member": {
    request: { key, traffic: optional(objectOf("a depth and a measure", trafficQuery)) },
    result: {
      traffic: optional(
        objectOf("traffic", { total: trafficRow, callers: trafficRows, prefixes: trafficRows }),
      ),
      appliedIndex: index,
      revision: index,
      reads: index,
      warnings: texts,
      commits: index,
      commitMs: time,
      syncs: index,
      syncMs: time,
      disk: optional(objectOf("a disk", { state: diskState, sizeBytes: index, freeBytes: index })),
      events: listOf("events", objectOf("an event", { atMs: index, text }), 100),
    },
  },
  "digest-keys": {
    request: { cluster: key, revision: index, from: text, to: optional(text) },
    result: { digest: sha256 },
  },
  "ping-voter": {
    request: { key, chosenTerm: optional(index), doublings: optional(index) },
    result: {
      roundTrips: listOf(
        "round trips",
        objectOf("a round trip", { key, medianMs: time, leastMs: time }),
        MEMBERS_MAX,
      ),
      isFit: flag,
    },
  },
  "report-disk": {
    request: {
      key,
      state: diskState,
      copyingBytesMax: optional(index),
      compactingBytesMax: optional(index),
    },
    result: { mustFollow: flag, neededAfter: index, isHistoryTooLarge: optional(flag) },
  },
  "compare-history": {
    request: {
      key,
      span: optional(objectOf("a span of revisions", span)),
      hash: optional(hash),
      isOutdated: optional(flag),
    },
    result: {
      span: optional(objectOf("a span of revisions", span)),
      hashes: listOf("hashes", objectOf("a hash", memberHash), MEMBERS_MAX),
    },
  },
};

/** @throws CaucusError `invalid_argument`, which names the allowed methods */
export function checkAdminMethod(method: string): AdminMethod {
  if (Object.hasOwn(FIELDS, method)) return method as AdminMethod;
  const allowed = Object.keys(FIELDS).join(", ");
  throw invalid(`method must be one of ${allowed}, not ${shown(method)}`);
}

/** @throws CaucusError `invalid_argument`, which names the field and its allowed values */
export function checkAdminInput<Method extends AdminMethod>(
  method: Method,
  input: unknown,
): AdminInput<Method> {
  const problem = problemWith(FIELDS[method].request, input, method);
  if (problem !== undefined) throw invalid(problem);
  return input as AdminInput<Method>;
}

/**
 * @throws CaucusError `unsupported` with outcome `unknown` if the leader has carried out the
 * request, but its result has an unexpected format
 */
export function checkAdminResult<Method extends AdminMethod>(
  method: Method,
  result: unknown,
): AdminResult<Method> {
  const problem = problemWith(FIELDS[method].result, result, method);
  if (problem === undefined) return result as AdminResult<Method>;
  const message = `the leader sent an unexpected response: ${problem}`;
  throw new CaucusError("unsupported", message, { outcome: "unknown" });
}

function invalid(message: string): CaucusError {
  return new CaucusError("invalid_argument", message, { outcome: "not_applied" });
}

/** Sends a call to the leader, if that is another node. */
export type AskLeader = <Method extends AdminMethod>(
  method: Method,
  input: AdminInput<Method>,
  timeoutMs: number,
  isStreamed?: boolean,
) => Promise<AdminResult<Method>>;
