import { CaucusError, type Clock } from "@caucus/base";
import { type AskLeader, RENEWED_LEASES_MAX } from "../admin/admin-calls.ts";
import type { LeaderRouting } from "../replica/leader-routing.ts";
import type { RaftMember } from "../replica/raft-member.ts";
import { waitForRetry } from "../requests/request-deadline.ts";
import type { Deadline, Deadlines } from "../runtime/deadlines.ts";
import { stretchedMs } from "../runtime/deadlines.ts";
import type { LeaseKeeper } from "./lease-keeper.ts";

/** Maximum number of renewals that wait on this node. */
const WAITING_MAX = 20_000;
/**
 * A leader that does not answer for this long is asked again, or its successor is. A renewal can be
 * repeated without harm.
 */
const ATTEMPT_MS = 1_000;

export interface RenewalsParts {
  readonly clock: Clock;
  readonly deadlines: Deadlines;
  readonly administration: { readonly askLeader: AskLeader };
  /** @throws CaucusError while the node serves nothing */
  readonly require: () => ActiveMember;
}

interface ActiveMember {
  readonly raft: RaftMember;
  readonly routing: LeaderRouting;
  readonly leases: Pick<LeaseKeeper, "renew">;
}

interface Waiting {
  readonly lease: bigint;
  readonly deadline: Deadline;
  readonly resolve: (ttlMs: number) => void;
  readonly reject: (error: CaucusError) => void;
  /** Whether its deadline has passed. */
  isOver: boolean;
  /** Why its last attempt has failed. */
  error: CaucusError | undefined;
}

/**
 * Brings the renewals of this node's clients to the leader. Those that arrive while others are under
 * way go together, so that their number hardly matters.
 */
export class Renewals {
  readonly #parts: RenewalsParts;
  #waiting: Waiting[] = [];
  #isRunning = false;

  constructor(parts: RenewalsParts) {
    this.#parts = parts;
  }

  /**
   * Resolves with the time to live of the lease in ms, which begins anew; 0 if it does not exist.
   * @throws CaucusError `timeout`, `no_leader`, `overloaded` or `unavailable`
   */
  renew(lease: bigint, deadlineMs: number): Promise<number> {
    if (this.#waiting.length >= WAITING_MAX) {
      return Promise.reject(CaucusError.overloaded(`${WAITING_MAX} renewals are already waiting`));
    }
    return new Promise((resolve, reject) => {
      const deadline = this.#parts.deadlines.add(deadlineMs, () => {
        waiting.isOver = true;
        reject(waiting.error ?? new CaucusError("timeout", "the leader did not answer in time"));
      });
      const waiting: Waiting = {
        lease,
        deadline,
        resolve,
        reject,
        isOver: false,
        error: undefined,
      };
      this.#waiting.push(waiting);
      if (!this.#isRunning) void this.#run();
    });
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#waiting.length > 0) {
      const batch = this.#waiting.splice(0, RENEWED_LEASES_MAX).filter(({ isOver }) => !isOver);
      if (batch.length === 0) continue;
      try {
        const active = this.#parts.require();
        await this.#attempt(active, batch);
      } catch (thrown) {
        // This node serves nothing any more.
        this.#settle(batch, ({ reject }) => reject(CaucusError.from(thrown)));
      }
    }
    this.#isRunning = false;
  }

  async #attempt(active: ActiveMember, batch: readonly Waiting[]): Promise<void> {
    const { clock, deadlines } = this.#parts;
    try {
      const ttls = await this.#ask(active, batch);
      this.#settle(batch, ({ resolve }, place) => resolve(ttls[place] ?? 0));
    } catch (thrown) {
      const error = CaucusError.from(thrown);
      for (const waiting of batch) waiting.error = error;
      const untilMs = clock.monotonicMs() + ATTEMPT_MS;
      await new Promise<void>((resolve) => {
        waitForRetry(active.routing, deadlines, clock, untilMs, () => resolve());
      });
      this.#waiting = [...batch, ...this.#waiting];
    }
  }

  #settle(batch: readonly Waiting[], settle: (waiting: Waiting, place: number) => void): void {
    for (const [place, waiting] of batch.entries()) {
      this.#parts.deadlines.drop(waiting.deadline);
      settle(waiting, place);
    }
  }

  async #ask(active: ActiveMember, batch: readonly Waiting[]): Promise<readonly number[]> {
    const { administration, clock } = this.#parts;
    const { route } = active.routing;
    if (route.kind === "none") throw new CaucusError("no_leader", "no leader is known");
    const attemptMs = stretchedMs(ATTEMPT_MS, active.raft.electionTimeoutMs);
    if (route.kind === "self") {
      const leases = batch.map(({ lease }) => lease);
      return active.leases.renew(leases, clock.monotonicMs() + attemptMs);
    }
    const leases = batch.map(({ lease }) => lease.toString());
    const answer = await administration.askLeader("renew-leases", { leases }, attemptMs);
    return answer.ttlsMs;
  }
}
