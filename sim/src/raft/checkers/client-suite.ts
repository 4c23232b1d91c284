import type { CommandResult, Txn } from "@caucus/kv";
import type { WatchEnd, WatchMessage } from "@caucus/node";
import type { Report } from "../../kernel/violation.ts";
import type { ClientOperation } from "../client-history.ts";
import type { ReferenceState } from "../reference-state.ts";
import type {
  ClientChecker,
  FinalState,
  LocalRead,
  PastRead,
  WatchedRange,
} from "./client-checker.ts";
import { linearizableHistory } from "./linearizable-history.ts";
import { monotonicReads } from "./monotonic-reads.ts";
import { noLostWrite } from "./no-lost-write.ts";
import { noPhantomValue } from "./no-phantom-value.ts";
import { pastReads } from "./past-reads.ts";
import { readYourWrites } from "./read-your-writes.ts";
import { revisionOrder } from "./revision-order.ts";
import { transactions } from "./transactions.ts";
import { watchedEvents } from "./watched-events.ts";

/** All checkers of what clients see. */
export class ClientSuite {
  readonly #checkers: readonly ClientChecker[];

  constructor(report: (property: string, message: string) => void, reference: ReferenceState) {
    const as =
      (property: string): Report =>
      (message) =>
        report(property, message);
    this.#checkers = [
      noPhantomValue(as("No Phantom Value")),
      noLostWrite(as("No Lost Write")),
      readYourWrites(as("Read Your Writes")),
      monotonicReads(as("Monotonic Reads")),
      revisionOrder(as("Revision Order")),
      pastReads(as("Past Reads"), reference),
      transactions(as("Transactions"), reference),
      watchedEvents(as("Watched Events"), reference),
      linearizableHistory(as("Linearizability")),
    ];
  }

  invoked(operation: ClientOperation): void {
    for (const checker of this.#checkers) checker.invoked?.(operation);
  }

  answered(operation: ClientOperation): void {
    for (const checker of this.#checkers) checker.answered?.(operation);
  }

  withdrawn(operation: ClientOperation): void {
    for (const checker of this.#checkers) checker.withdrawn?.(operation);
  }

  locallyRead(read: LocalRead): void {
    for (const checker of this.#checkers) checker.locallyRead?.(read);
  }

  asked(request: string): void {
    for (const checker of this.#checkers) checker.asked?.(request);
  }

  answeredAt(request: string, revision: number): void {
    for (const checker of this.#checkers) checker.answeredAt?.(request, revision);
  }

  transacted(request: string, command: Txn, result: CommandResult): void {
    for (const checker of this.#checkers) checker.transacted?.(request, command, result);
  }

  pastRead(read: PastRead): void {
    for (const checker of this.#checkers) checker.pastRead?.(read);
  }

  watchBegun(watcher: string, range: WatchedRange, next: number): void {
    for (const checker of this.#checkers) checker.watchBegun?.(watcher, range, next);
  }

  watchResumed(watcher: string): void {
    for (const checker of this.#checkers) checker.watchResumed?.(watcher);
  }

  watched(watcher: string, message: WatchMessage): void {
    for (const checker of this.#checkers) checker.watched?.(watcher, message);
  }

  watchEnded(watcher: string, reason: WatchEnd): void {
    for (const checker of this.#checkers) checker.watchEnded?.(watcher, reason);
  }

  ended(operations: readonly ClientOperation[], state: FinalState): void {
    for (const checker of this.#checkers) checker.ended?.(operations, state);
  }
}
