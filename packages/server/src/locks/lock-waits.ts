import { CaucusError, latin1 } from "@caucus/base";
import { type ClaimResult, type KeyValues, toLock } from "@caucus/node";
import { EXPIRING } from "../context/request-context.ts";
import { type LockRequest, LockWaiter } from "./lock-waiter.ts";
import { QueueWatch } from "./queue-watch.ts";

const WAITERS_MAX = 10_000;
const NOT_APPLIED = { outcome: "not_applied" } as const;
const STOPPING = "this node is stopping; send the request to another one, with the same lease";

/** Rejects if the member loses its leader for long, and so can neither renew nor hear of a hand-over. */
type WhileLed = (work: () => Promise<ClaimResult>) => Promise<ClaimResult>;

/** All requests for locks on this node, in every protocol. */
export class LockWaits {
  readonly #keyValues: Pick<KeyValues, "getLock" | "watch">;
  readonly #queues = new Map<string, QueueWatch>();
  readonly #whileLed: WhileLed;
  #waiters = 0;
  #isClosed = false;

  /** `keyValues` is only for following the queues. Each request writes as its own caller. */
  constructor(
    keyValues: Pick<KeyValues, "getLock" | "watch">,
    whileLed: WhileLed = (work) => work(),
  ) {
    this.#whileLed = whileLed;
    this.#keyValues = keyValues;
  }

  /**
   * Resolves once the lease holds the lock.
   * @throws CaucusError `lock_held` if the time is over, `lock_lost` if somebody has removed the
   * claim, `not_found` if the lease has ended. After any other error, the claim may still be there.
   */
  async acquire(request: LockRequest): Promise<ClaimResult> {
    const { caller, command } = request;
    const demands = toLock(command.lock);
    await caller.require(demands);
    if (request.gone.aborted) throw new CaucusError("aborted", "the client has gone", NOT_APPLIED);
    if (this.#isClosed) throw new CaucusError("unavailable", STOPPING, NOT_APPLIED);
    if (this.#waiters >= WAITERS_MAX) {
      throw CaucusError.overloaded(`${WAITERS_MAX} requests already wait for locks`, NOT_APPLIED);
    }
    const { lock, mayWait } = command;
    const waiter = new LockWaiter(request);
    const hold = mayWait ? caller.hold(demands, (error) => waiter.fail(error)) : undefined;
    request.context?.onEnd((error) => {
      const message = `${error.message}; send the request again, with the same lease`;
      if (error === EXPIRING) waiter.fail(new CaucusError("unavailable", message));
    });
    let queue: QueueWatch | undefined;
    this.#waiters++;
    try {
      // The watch begins before the claim is made, so that it misses nothing.
      queue = mayWait ? this.#queueOf(lock) : undefined;
      queue?.add(waiter);
      return await this.#whileLed(() => waiter.run());
    } catch (thrown) {
      waiter.fail(CaucusError.from(thrown));
      throw thrown;
    } finally {
      this.#waiters--;
      hold?.release();
      queue?.remove(waiter);
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const queue of this.#queues.values()) queue.fail(new CaucusError("unavailable", STOPPING));
  }

  #queueOf(lock: Uint8Array): QueueWatch {
    const name = latin1(lock);
    const forget = (): void => void this.#queues.delete(name);
    const queue = this.#queues.get(name) ?? new QueueWatch(this.#keyValues, lock, forget);
    this.#queues.set(name, queue);
    return queue;
  }
}
