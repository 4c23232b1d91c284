import { readAppliedPosition, type StateReader } from "@caucus/kv";
import type { Dice } from "../kernel/dice.ts";
import type { ObservedNode } from "./checkers/raft-checker.ts";
import type { RaftSuite } from "./checkers/raft-suite.ts";
import { oldestRevision } from "./reference-state.ts";

/** Chance that a node's state is looked at after it has applied something. */
const GLANCE_RATE = 0.05;
/** The same for the revisions around a deletion that is open, or has just ended. */
const SLICE_GLANCE_RATE = 0.2;
/** Maximum number of revisions that such a look includes. */
const GLANCE_REVISIONS = 3;
/** The same for a look at a state that was just opened or installed. */
const NEW_STATE_REVISIONS = 6;

/** Shows the checkers what nodes can read of the past. */
export class StateInspector {
  readonly #suite: RaftSuite;
  readonly #dice: Dice;

  constructor(suite: RaftSuite, dice: Dice) {
    this.#suite = suite;
    this.#dice = dice;
  }

  /** The node has applied something. Now and then, shows a few revisions. */
  applied(node: ObservedNode, state: StateReader): void {
    if (this.#dice.chance(GLANCE_RATE)) this.#show(node, state, GLANCE_REVISIONS);
    const { index } = readAppliedPosition(state);
    const { reference } = this.#suite;
    const open = reference.deletionAt(index) ?? reference.deletionAt(index - 1);
    if (open === undefined || !this.#dice.chance(SLICE_GLANCE_RATE)) return;
    const counters = reference.countersAt(index);
    const around = open.revision + this.#dice.between(-1, 1);
    const oldest = Math.min(counters.revision, Math.max(oldestRevision(counters), around));
    const span = { oldest, latest: Math.min(counters.revision, oldest + 1) };
    this.#suite.inspected(node, { state, index, span });
  }

  /** N160: the node has done a part of an entry. Its state must still be the one before it. */
  midway(node: ObservedNode, state: StateReader): void {
    const { index } = readAppliedPosition(state);
    const { revision } = this.#suite.reference.countersAt(index);
    this.#suite.inspected(node, { state, index, span: { oldest: revision, latest: revision } });
  }

  /** The node has opened a state, or installed another one. */
  replaced(node: ObservedNode, state: StateReader): void {
    this.#show(node, state, NEW_STATE_REVISIONS);
  }

  /** Shows all revisions that the node should be able to read. */
  lookThrough(node: ObservedNode, state: StateReader): void {
    this.#show(node, state, Number.POSITIVE_INFINITY);
  }

  /** Shows the latest revisions. */
  lookBack(node: ObservedNode, state: StateReader): void {
    const { index } = readAppliedPosition(state);
    const counters = this.#suite.reference.countersAt(index);
    const oldest = Math.max(oldestRevision(counters), counters.revision - NEW_STATE_REVISIONS);
    this.#suite.inspected(node, { state, index, span: { oldest, latest: counters.revision } });
  }

  /** Shows successive revisions, chosen at random. */
  #show(node: ObservedNode, state: StateReader, revisionsMax: number): void {
    const { index } = readAppliedPosition(state);
    const counters = this.#suite.reference.countersAt(index);
    const [first, last] = [oldestRevision(counters), counters.revision];
    const count = Math.min(revisionsMax, last - first + 1);
    const oldest = this.#dice.between(first, last - count + 1);
    const span = { oldest, latest: oldest + count - 1 };
    this.#suite.inspected(node, { state, index, span });
  }
}
