import { assert } from "@caucus/base";
import type { SnapshotMeta } from "../core/configuration.ts";
import type { Entry } from "../core/entry.ts";
import type { LogIndex, Term } from "../core/identity.ts";
import type { Raft } from "../core/raft.ts";
import { ApplyTurns } from "./apply-turns.ts";
import type { RaftDriverParts } from "./driver-config.ts";
import { copyEntry } from "./given-arguments.ts";
import type { LogCompactor } from "./log-compactor.ts";
import type { PendingAdmin } from "./pending-admin.ts";
import type { PendingProposals } from "./pending-proposals.ts";
import type { AppliedEntry } from "./ports.ts";
import type { SnapshotTransfers } from "./snapshot-transfers.ts";

/** The parts of the driver that are told how far the state machine has come. */
export interface ApplyListeners<Result> {
  readonly compactor: LogCompactor;
  readonly proposals: PendingProposals<Result>;
  readonly admin: PendingAdmin;
  readonly snapshots: SnapshotTransfers;
}

/** Takes the state machine forward by committed entries and snapshots, and knows its position. */
export class EntryApplier<Result> {
  readonly turns: ApplyTurns<Result>;
  readonly #parts: RaftDriverParts<Result>;
  readonly #raft: Raft;
  readonly #listeners: ApplyListeners<Result>;
  #index: LogIndex;
  #term: Term;

  constructor(parts: RaftDriverParts<Result>, raft: Raft, listeners: ApplyListeners<Result>) {
    this.turns = new ApplyTurns(
      parts.stateMachine,
      () => parts.nowMs(),
      (ms) => raft.expectSlowDisk(ms),
    );
    this.#parts = parts;
    this.#raft = raft;
    this.#listeners = listeners;
    this.#index = parts.stateMachine.opened.index;
    this.#term = parts.stateMachine.opened.term;
  }

  /**
   * Index up to which the state machine has actually applied entries or installed a
   * snapshot. Reads wait for it.
   */
  get index(): LogIndex {
    return this.#index;
  }

  get term(): Term {
    return this.#term;
  }

  /** The core offers again whatever the state machine does not take now. */
  apply(committed: readonly Entry[]): void {
    if (committed.length === 0) return;
    const offered: AppliedEntry[] = committed.map((entry) => {
      const { index, configuration } = this.#raft.configurationAt(entry.index);
      const { index: at, term } = entry;
      // The log may still send this entry to others after the state machine has changed its bytes.
      const given = this.#parts.canShareBytes ? entry : copyEntry(entry);
      return { entry: given, meta: { index: at, term, configuration, configurationIndex: index } };
    });
    const results = this.turns.apply(offered);
    assert(results.length <= committed.length, "there must be one result per applied entry");
    this.#raft.postponeApply(committed.length - results.length);
    const last = committed[results.length - 1];
    if (last === undefined) return;
    this.#index = last.index;
    this.#term = last.term;
    const { admin, compactor, proposals } = this.#listeners;
    for (let position = 0; position < results.length; position++) {
      const entry = committed[position] as Entry;
      compactor.applied(entry);
      proposals.applied(entry, results[position]);
      this.#parts.observer?.result?.(entry.index, entry.term, results[position]);
      admin.applied(entry);
    }
    this.#parts.observer?.applied?.(last.index);
  }

  /** Call this once a snapshot is durable. */
  installed(meta: SnapshotMeta): void {
    this.#parts.stateMachine.installed(meta);
    this.#index = meta.index;
    this.#term = meta.term;
    this.turns.installed();
    this.#listeners.snapshots.installed();
    this.#listeners.proposals.skipped(meta.index);
    this.#parts.observer?.applied?.(meta.index);
  }
}
