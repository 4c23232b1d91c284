import type { CommandResult, RevisionProblem, Txn } from "@caucus/kv";
import type { WatchEnd, WatchMessage } from "@caucus/node";
import type { MemberKey } from "@caucus/raft";
import type { ClientOperation, SeenRecord } from "../client-history.ts";
import type { KeyRecords } from "../reference-state.ts";

/** A read of one node's local state, without involving other nodes. */
export interface LocalRead {
  readonly client: number;
  readonly node: MemberKey;
  /** Together with `node`, identifies one process. */
  readonly startCounter: number;
  readonly key: string;
  readonly record: SeenRecord;
  readonly revision: number;
}

/** What a node answers about the keys at an earlier revision. */
export interface PastAnswer {
  /** The latest revision of the state that the node looked at. */
  readonly latest: number;
  /** Why the revision can't be read. */
  readonly problem: RevisionProblem | undefined;
  /** Empty if there is a problem. */
  readonly records: KeyRecords;
}

/** An answered read at an earlier revision. */
export interface PastRead {
  /** Name of the request. */
  readonly request: string;
  readonly revision: number;
  /** Whether the node answered from its own state, without involving other nodes. */
  readonly isLocal: boolean;
  readonly answer: PastAnswer;
}

/** What a watcher wants to be told about: the keys in [from, to). */
export interface WatchedRange {
  readonly from: string;
  readonly to: string;
}

/** The records that all nodes hold at the end of a run, by key. */
export type FinalState = ReadonlyMap<string, SeenRecord>;

/** Checks one property of what clients see. Every method is optional. */
export interface ClientChecker {
  invoked?(operation: ClientOperation): void;
  /** The operation was answered; `operation.output` is set. */
  answered?(operation: ClientOperation): void;
  /** The node reports that the operation was definitely not applied. */
  withdrawn?(operation: ClientOperation): void;
  locallyRead?(read: LocalRead): void;
  /** A request for several keys, or for the past, is about to be sent. `request` is its name. */
  asked?(request: string): void;
  /** A write of several keys was answered. */
  answeredAt?(request: string, revision: number): void;
  /** A transaction was answered, perhaps with a refusal. */
  transacted?(request: string, command: Txn, result: CommandResult): void;
  pastRead?(read: PastRead): void;
  /** A client begins to watch. `next` is the first revision that it wants. */
  watchBegun?(watcher: string, range: WatchedRange, next: number): void;
  /** It goes on over another connection, after the last revision that it was told completely. */
  watchResumed?(watcher: string): void;
  watched?(watcher: string, message: WatchMessage): void;
  watchEnded?(watcher: string, reason: WatchEnd): void;
  ended?(operations: readonly ClientOperation[], state: FinalState): void;
}

/** What a watcher reports. */
export type WatchChecker = Required<
  Pick<ClientChecker, "watchBegun" | "watchResumed" | "watched" | "watchEnded">
>;

/** The records that an answer contains. */
export function seenRecords(operation: ClientOperation): readonly SeenRecord[] {
  const { output } = operation;
  switch (output?.kind) {
    case "get":
      return [output.record];
    case "get-and-set":
      return [output.previous];
    case "compare-and-set":
      return [output.current];
    default:
      return [];
  }
}

/** Revision of an acknowledged write; undefined if it wrote nothing. */
export function writtenRevision(operation: ClientOperation): number | undefined {
  const { output } = operation;
  switch (output?.kind) {
    case "put":
    case "get-and-set":
      return output.revision;
    case "delete":
      return output.count > 0 ? output.revision : undefined;
    case "compare-and-set":
      return output.succeeded ? output.revision : undefined;
    default:
      return undefined;
  }
}
