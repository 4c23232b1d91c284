import { CaucusError, latin1 } from "@caucus/base";
import type { ClaimResult } from "@caucus/node";
import { type LockRequest, type LockServices, LockWaiter } from "./lock-waiter.ts";
import { QueueWatch } from "./queue-watch.ts";

const WAITERS_MAX = 10_000;
const NOT_APPLIED = { outcome: "not_applied" } as const;
const STOPPING = "this node is stopping; send the request to another one, with the same lease";

/** All requests for locks on this node, over HTTP and over WebSockets. */
export class LockWaits {
  readonly #services: LockServices;
  readonly #queues = new Map<string, QueueWatch>();
  #waiters = 0;
  #isClosed = false;

  constructor(services: LockServices) {
    this.#services = services;
  }

  /**
   * Resolves once the lease holds the lock.
   * @throws CaucusError `lock_held` if the time is over, `lock_lost` if somebody has removed the
   * claim, `not_found` if the lease has ended. After any other error, the claim may still be there.
   */
  async acquire(request: LockRequest): Promise<ClaimResult> {
    if (request.gone.aborted) throw new CaucusError("aborted", "the client has gone", NOT_APPLIED);
    if (this.#isClosed) throw new CaucusError("unavailable", STOPPING, NOT_APPLIED);
    if (this.#waiters >= WAITERS_MAX) {
      throw CaucusError.overloaded(`${WAITERS_MAX} requests already wait for locks`, NOT_APPLIED);
    }
    const { lock, mayWait } = request.command;
    const waiter = new LockWaiter(this.#services, request);
    // The watch begins before the claim is made, so that it misses nothing.
    const queue = mayWait ? this.#queueOf(lock) : undefined;
    queue?.add(waiter);
    this.#waiters++;
    try {
      return await waiter.run();
    } finally {
      this.#waiters--;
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
    const queue = this.#queues.get(name) ?? new QueueWatch(this.#services.keyValues, lock, forget);
    this.#queues.set(name, queue);
    return queue;
  }
}
