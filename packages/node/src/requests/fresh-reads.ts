/** Runs a query once the local state is as new as its options ask, and its turn has come. */

import { CaucusError } from "@caucus/base";
import { currentRevision } from "@caucus/kv";
import { PAUSED } from "../api/disk-words.ts";
import type { ReadOptions } from "../api/kv-service.ts";
import type { RaftMember } from "../replica/raft-member.ts";
import type { NodeContext } from "../runtime/node-context.ts";
import type { WorkClass } from "../runtime/time-slices.ts";
import { ReadPath } from "./read-path.ts";
import { requestDeadline } from "./request-deadline.ts";

/**
 * This error is returned immediately. If the client had to wait here for a leader, it might have no
 * time left to try another node.
 */
export const REMOVED = "this node was removed from the cluster; use another one";

const FILLING = "this node is new, and has not caught up with its cluster yet; try another node";

/** N170: how long a local read waits for a new member, which in a small cluster needs only a moment. */
const FIRST_CATCH_UP_WAIT_MS = 500;

export interface FreshReadsParts extends Pick<NodeContext, "clock" | "slices" | "state"> {
  /** Throws if the node can't serve requests now. */
  readonly require: () => {
    readonly raft: RaftMember;
    readonly disk: { readonly isPaused: boolean };
    readonly firstCatchUp: { readonly isDone: boolean };
    readonly joinLoop: { readonly isRemoved: boolean };
  };
}

export class FreshReads {
  readonly #parts: FreshReadsParts;
  readonly #path: ReadPath;
  /** The same for the state together with the entries that it has yet to apply. */
  readonly #logPath: ReadPath;

  constructor(parts: FreshReadsParts) {
    this.#parts = parts;
    this.#path = new ReadPath(parts.clock);
    this.#logPath = new ReadPath(parts.clock);
  }

  read<T>(options: ReadOptions, of: WorkClass, query: () => T | Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const answer = (): void => {
        try {
          if (of === "long") options.ticket?.check();
          // Check again when the turn comes: the node may have stopped in the meantime.
          this.#parts.require();
          resolve(query());
        } catch (thrown) {
          reject(CaucusError.from(thrown));
        }
      };
      // Many reads can be confirmed at once, so each then waits for its turn.
      this.#whenFresh(options, (error) => {
        if (error === undefined) this.#parts.slices.runFor(options.ticket, of, answer);
        else reject(error);
      });
    });
  }

  /** Calls `done` once the local state is as new as the options ask, or can't be. May also throw. */
  #whenFresh(options: ReadOptions, done: (error?: CaucusError) => void): void {
    const {
      consistency = "linearizable",
      maxStaleMs,
      revision,
      ticket,
      timeoutMs,
      trace = ticket,
    } = options;
    const { clock, state } = this.#parts;
    // The timeout starts now, not when the request arrived: a late read does no harm.
    const deadlineMs = requestDeadline(clock.monotonicMs(), timeoutMs);
    const { disk, firstCatchUp, raft, joinLoop } = this.#parts.require();
    const isFreshEnough = maxStaleMs === undefined || this.#path.isWithin(maxStaleMs);
    const isLocal = consistency === "local" && isFreshEnough;
    const hasRevision = revision === undefined || revision <= currentRevision(state);
    if (isLocal && hasRevision && firstCatchUp.isDone) done();
    else if (joinLoop.isRemoved) done(new CaucusError("unavailable", REMOVED));
    else if (disk.isPaused) done(new CaucusError("unavailable", PAUSED));
    else if (isLocal && !firstCatchUp.isDone) {
      const soonMs = Math.min(deadlineMs, clock.monotonicMs() + FIRST_CATCH_UP_WAIT_MS);
      this.#path.confirm(raft.driver, soonMs, trace, (error) =>
        done(error && new CaucusError("unavailable", FILLING, { retryAfterSeconds: 1 })),
      );
    } else if (options.dependsOn !== undefined && hasRevision && firstCatchUp.isDone) {
      this.#whenUnaffected(raft, options, deadlineMs, done);
    } else if (!isLocal || revision === undefined) {
      this.#path.confirm(raft.driver, deadlineMs, trace, done);
    } else {
      // N93: only the leader can tell a revision that is on its way from one that was never made.
      this.#path.confirm(raft.driver, deadlineMs, trace, (error) =>
        done(error && this.#whyBehind(revision, error)),
      );
    }
  }

  /** N205: waits for unapplied entries only if they may change what the read depends on. */
  #whenUnaffected(
    { driver, unapplied }: RaftMember,
    { consistency, dependsOn = () => undefined, maxStaleMs, ticket, trace = ticket }: ReadOptions,
    deadlineMs: number,
    done: (error?: CaucusError) => void,
  ): void {
    const log = this.#logPath;
    const isRecent = consistency === "local" && log.isWithin(maxStaleMs ?? 0);
    if (isRecent && !unapplied.mayChange(log.index, dependsOn)) done();
    else {
      log.confirm(unapplied, deadlineMs, trace, (error) => {
        if (error !== undefined || !unapplied.mayChange(log.index, dependsOn)) done(error);
        else this.#path.confirm(driver, deadlineMs, trace, done);
      });
    }
  }

  /** Undefined if the revision has come although the leader has not answered. */
  #whyBehind(revision: number, error: CaucusError): CaucusError | undefined {
    if (error.code !== "timeout" && error.code !== "no_leader") return error;
    let own: number;
    try {
      own = currentRevision(this.#parts.state);
    } catch (thrown) {
      return CaucusError.from(thrown);
    }
    if (revision <= own) return undefined;
    const message = `this node is behind: it has revision ${own}, not ${revision}, and could not catch up (${error.code}); try another node`;
    return new CaucusError("unavailable", message, { retryAfterSeconds: 1 });
  }
}
