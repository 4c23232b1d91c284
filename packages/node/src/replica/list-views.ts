/**
 * N158: keeps the revision of a long list readable until its last page. Pages are read from the
 * history, which costs nothing between them. Only when a compaction is about to pass a list does it
 * get a snapshot, from which it reads on (docs/design/state.md).
 */

import { CaucusError } from "@caucus/base";
import { type PointReader, revisionProblem, type StateStore } from "@caucus/kv";
import type { ListView } from "../api/key-values.ts";
import { type PinContext, PinnedSnapshot } from "./pinned-snapshot.ts";

/** More than the shares of a server's callers add up to, so that its clients wait there instead. */
const VIEWS_MAX = 1_024;

interface OpenView {
  /** Undefined before the first page. */
  revision: number | undefined;
  /** Views that one compaction has passed share it. */
  snapshot: PinnedSnapshot | undefined;
}

export class ListViews {
  readonly #context: PinContext;
  readonly #state: StateStore;
  readonly #open = new Set<OpenView>();

  constructor(context: PinContext, state: StateStore) {
    this.#context = context;
    this.#state = state;
  }

  /** @throws CaucusError `overloaded` */
  open(): ListView {
    if (this.#open.size >= VIEWS_MAX) {
      throw CaucusError.overloaded(`at most ${VIEWS_MAX} lists can be streamed at once`);
    }
    const view: OpenView = { revision: undefined, snapshot: undefined };
    this.#open.add(view);
    return {
      read: (revision, query) => {
        view.revision ??= revision;
        const { snapshot } = view;
        if (snapshot === undefined) return query(this.#state);
        if (snapshot.isOpen) return snapshot.read(query);
        const message = `revision ${revision} was compacted, and this node has stopped keeping it for the list, because ${snapshot.whyClosed}`;
        throw new CaucusError("unavailable", message);
      },
      close: () => this.#close(view),
    };
  }

  /**
   * Call this before the store becomes `next`. Returns false if that must wait, because a snapshot
   * would not have the revision of a view yet: it lacks what is still on its way to the disk.
   */
  preserve(next: PointReader): boolean {
    if (this.#open.size === 0) return true;
    const passed = [...this.#open].filter(
      (view) => view.snapshot === undefined && has(this.#state, view) && !has(next, view),
    );
    if (passed.length === 0) return true;
    const snapshot = this.#state.snapshot();
    if (!passed.every((view) => has(snapshot, view))) {
      snapshot.close();
      return false;
    }
    const pinned = new PinnedSnapshot(this.#context, snapshot);
    for (const view of passed) view.snapshot = pinned;
    return true;
  }

  #close(view: OpenView): void {
    this.#open.delete(view);
    const isShared = [...this.#open].some(({ snapshot }) => snapshot === view.snapshot);
    if (!isShared) view.snapshot?.close();
  }
}

function has(state: PointReader, { revision }: OpenView): boolean {
  return revision !== undefined && revisionProblem(state, revision) === undefined;
}
