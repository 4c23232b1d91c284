import { EMPTY_CONFIGURATION, type SnapshotMeta } from "../core/configuration.ts";
import type { LogIndex } from "../core/identity.ts";
import type {
  AppliedEntry,
  SnapshotReceiver,
  SnapshotSource,
  StateMachine,
} from "../driver/ports.ts";
import { checkedRules, type StateRules } from "./state-rules.ts";

/**
 * A state machine whose state is kept in memory and sent as a single snapshot chunk. A durable log beside it
 * grows without end, because a restart needs all of it. `startRaft` keeps such a state on disk instead.
 */
export class MemoryStateMachine<State, Result> implements StateMachine<Result> {
  readonly opened: SnapshotMeta = {
    index: 0,
    term: 0,
    configuration: EMPTY_CONFIGURATION,
    configurationIndex: 0,
  };
  readonly isVolatile: boolean = true;
  readonly #rules: StateRules<State, Result>;
  #state: State;
  #meta: SnapshotMeta = this.opened;
  /** A completely received state, which `installed` puts into use. */
  #received: State | undefined;

  constructor(rules: StateRules<State, Result>) {
    this.#rules = checkedRules(rules);
    this.#state = rules.initial;
  }

  /** The state after the last entry that was applied here. */
  get state(): State {
    return this.#state;
  }

  canRead(): boolean {
    return true;
  }

  apply(entries: readonly AppliedEntry[]): readonly (Result | undefined)[] {
    return entries.map(({ entry, meta }) => {
      this.#meta = meta;
      if (entry.kind !== "command") return undefined;
      const { state, result } = this.#rules.apply(this.#state, entry.data);
      this.#state = state;
      return result;
    });
  }

  durableIndex(): LogIndex {
    return this.#meta.index;
  }

  openSnapshot(): SnapshotSource {
    const chunks = [this.#rules.encode(this.#state)];
    return { meta: this.#meta, next: () => chunks.pop(), close: () => {} };
  }

  receiveSnapshot(meta: SnapshotMeta): SnapshotReceiver {
    let received: { readonly state: State } | undefined;
    return {
      write: (chunk, done) => {
        received = { state: this.#rules.decode(chunk) };
        setImmediate(done);
      },
      finish: (done) => {
        if (received === undefined)
          return done(new Error("the snapshot ended before its state was complete"));
        this.#received = received.state;
        done({ meta, generation: undefined, discard: () => {} });
      },
      abort: () => {},
    };
  }

  installed(meta: SnapshotMeta): void {
    this.#state = this.#received as State;
    this.#received = undefined;
    this.#meta = meta;
  }
}
