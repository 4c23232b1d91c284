import { type ClusterId, type Configuration, type MemberKey, RAFT_DEFAULTS } from "@caucus/raft";
import type { BootstrapPromise } from "@caucus/rpc";
import type { StoredIdentity } from "@caucus/storage";
import type { Report, Violation } from "../../kernel/violation.ts";
import type { DiskTruth, ObservedNode } from "../../raft/checkers/raft-checker.ts";
import { RaftSuite } from "../../raft/checkers/raft-suite.ts";
import { Acquaintances } from "../acquaintances.ts";
import { answeringQuorum } from "./answering-quorum.ts";
import { exclusivePromise } from "./exclusive-promise.ts";
import { foundedOnPromises } from "./founded-on-promises.ts";
import { joinsNeither } from "./joins-neither.ts";
import { judgedConfigurationNamed } from "./judged-configuration-named.ts";
import { levelKnownByAll } from "./level-known-by-all.ts";
import { livingVotersStay, type SilenceLimits } from "./living-voters-stay.ts";
import { noLateWrite } from "./no-late-write.ts";
import type {
  Caller,
  ClientWrite,
  NodesChecker,
  Proposal,
  StampedEntry,
  Who,
} from "./nodes-checker.ts";
import { oddVoters } from "./odd-voters.ts";
import { oldCopiesDoNotCount } from "./old-copies-do-not-count.ts";
import { oneClusterPerKey } from "./one-cluster-per-key.ts";
import { oneFounding } from "./one-founding.ts";
import { oneStepAtATime } from "./one-step-at-a-time.ts";
import { ownWritesSeen } from "./own-writes-seen.ts";
import { promotedAnswers } from "./promoted-answers.ts";
import { removedStaysOut } from "./removed-stays-out.ts";
import { sameData } from "./same-data.ts";
import { saysNews } from "./says-news.ts";
import { settledVoters } from "./settled-voters.ts";
import { datesBelowMedian, nothingEarly } from "./time-stamps.ts";
import { yieldsOnSight } from "./yields-on-sight.ts";

/**
 * Longest silence of a node that an operator makes a voter, in ms. The change itself waits up to 2
 * s for each voter, and up to 5 s for the policy to be written.
 */
const PROMOTED_SILENCE_MS_MAX = 20_000;

export interface NodesTruth extends DiskTruth {
  /** The identity on the disk of this key; undefined when there never was such a key. */
  identityOf(key: MemberKey): StoredIdentity | undefined;
}

export interface NodesSuiteOptions extends SilenceLimits {
  readonly settleMs: number;
  /** Longest transit of a message between two nodes, in ms. */
  readonly transitMsMax: number;
  /** Whether these nodes may found only one cluster. */
  readonly isExclusive: boolean;
}

/** All checkers for a simulation of whole nodes, with a suite of Raft checkers for each cluster. */
export class NodesSuite {
  readonly acquaintances: Acquaintances = new Acquaintances();
  readonly #truth: NodesTruth;
  readonly #checkers: NodesChecker[];
  readonly #rafts = new Map<ClusterId, RaftSuite>();
  #violation: Violation | undefined;

  constructor(truth: NodesTruth, options: NodesSuiteOptions) {
    this.#truth = truth;
    const as =
      (property: string): Report =>
      (message) =>
        this.report(property, message);
    this.#checkers = [
      ...(options.isExclusive ? [oneFounding(as("One Founding"))] : []),
      oneClusterPerKey(as("One Cluster Per Key")),
      exclusivePromise(as("Exclusive Promise")),
      foundedOnPromises(as("Founded On Promises"), (key, cluster) =>
        this.#isPromised(key, cluster),
      ),
      judgedConfigurationNamed(as("Judged Configuration Named")),
      oneStepAtATime(as("One Step At A Time"), options.hasZones),
      settledVoters(as("Settled Voters"), options.settleMs),
      oddVoters(as("Odd Voters")),
      answeringQuorum(as("Answering Quorum"), options.reachableMs),
      livingVotersStay(as("Living Voters Stay"), options),
      removedStaysOut(as("Removed Stays Out")),
      promotedAnswers(as("Promoted Answers"), PROMOTED_SILENCE_MS_MAX),
      joinsNeither(as("Joins Neither")),
      levelKnownByAll(as("Level Known By All")),
      saysNews(as("Says News")),
      sameData(as("Same Data")),
      yieldsOnSight(as("Yields On Sight")),
      ownWritesSeen(as("Own Writes Seen")),
      noLateWrite(as("No Late Write"), options.transitMsMax),
      oldCopiesDoNotCount(as("Old Copies Do Not Count"), this.acquaintances),
      nothingEarly(as("Nothing Early")),
      datesBelowMedian(as("Dates Below Median")),
    ];
  }

  /** The first violation: later ones are usually consequences of it. */
  get violation(): Violation | undefined {
    if (this.#violation !== undefined) return this.#violation;
    for (const { violation } of this.#rafts.values()) if (violation !== undefined) return violation;
    return undefined;
  }

  /** Every cluster in which Raft has run. */
  get clusters(): readonly ClusterId[] {
    return [...this.#rafts.keys()];
  }

  /** The Raft checkers of this cluster. */
  raft(cluster: ClusterId): RaftSuite | undefined {
    return this.#rafts.get(cluster);
  }

  /** Adds an observer that sees the same events without judging them. */
  observe(observer: NodesChecker): void {
    this.#checkers.push(observer);
  }

  report(property: string, message: string): void {
    this.#violation ??= { property, message };
  }

  began(node: ObservedNode, cluster: ClusterId): void {
    let raft = this.#rafts.get(cluster);
    if (raft === undefined) {
      raft = new RaftSuite(this.#truth, RAFT_DEFAULTS);
      this.#rafts.set(cluster, raft);
    }
    raft.started(node, false);
    for (const checker of this.#checkers) checker.began?.(node, cluster);
  }

  started(who: Who, stateLevel: number): void {
    for (const checker of this.#checkers) checker.started?.(who, stateLevel);
  }

  outdated(who: Who, stateLevel: number): void {
    for (const checker of this.#checkers) checker.outdated?.(who, stateLevel);
  }

  stamped(entry: StampedEntry): void {
    for (const checker of this.#checkers) checker.stamped?.(entry);
  }

  bound(who: Who, before: StoredIdentity, after: StoredIdentity): void {
    for (const checker of this.#checkers) checker.bound?.(who, before, after);
  }

  granted(who: Who, onDisk: StoredIdentity, request: BootstrapPromise): void {
    for (const checker of this.#checkers) checker.granted?.(who, onDisk, request);
  }

  withdrawn(who: Who, asker: MemberKey, cluster: ClusterId): void {
    for (const checker of this.#checkers) checker.withdrawn?.(who, asker, cluster);
  }

  founding(who: Who, onDisk: StoredIdentity, configuration: Configuration): void {
    for (const checker of this.#checkers) checker.founding?.(who, onDisk, configuration);
  }

  proposing(proposal: Proposal): void {
    for (const checker of this.#checkers) checker.proposing?.(proposal);
  }

  sees(who: Who, clusters: readonly ClusterId[], nowMs: number): void {
    for (const checker of this.#checkers) checker.sees?.(who, clusters, nowMs);
  }

  faces(who: Who, cluster: ClusterId | undefined, nowMs: number): void {
    for (const checker of this.#checkers) checker.faces?.(who, cluster, nowMs);
  }

  served(who: Who, askedMs: number): void {
    for (const checker of this.#checkers) checker.served?.(who, askedMs);
  }

  asksToJoin(who: Who, cluster: ClusterId, nowMs: number): void {
    for (const checker of this.#checkers) checker.asksToJoin?.(who, cluster, nowMs);
  }

  sending(who: Who, key: string, deadlineMs: number): void {
    for (const checker of this.#checkers) checker.sending?.(who, key, deadlineMs);
  }

  appending(who: Who, key: string, nowMs: number): void {
    for (const checker of this.#checkers) checker.appending?.(who, key, nowMs);
  }

  acknowledged(who: Who, write: ClientWrite & { readonly isHeld: boolean }): void {
    for (const checker of this.#checkers) checker.acknowledged?.(who, write);
  }

  says(who: Who, text: string, nowMs: number): void {
    for (const checker of this.#checkers) checker.says?.(who, text, nowMs);
  }

  counts(who: Who, caller: Caller): void {
    for (const checker of this.#checkers) checker.counts?.(who, caller);
  }

  refused(who: Caller, message: string): void {
    for (const checker of this.#checkers) checker.refused?.(who, message);
  }

  removed(label: number, cluster: ClusterId): void {
    for (const checker of this.#checkers) checker.removed?.(label, cluster);
  }

  readmitted(label: number): void {
    for (const checker of this.#checkers) checker.readmitted?.(label);
  }

  #isPromised(key: MemberKey, cluster: ClusterId): boolean {
    const identity = this.#truth.identityOf(key);
    if (identity === undefined) return false;
    return identity.cluster === cluster || identity.promise?.includes(cluster) === true;
  }
}
