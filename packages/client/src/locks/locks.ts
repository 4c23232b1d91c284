/** Runs the work of a program while it holds a lock, or leads. */
import { CaucusError } from "@caucus/base";
import { number, objectOf } from "../answers/json.ts";
import {
  type Claim,
  type Holder,
  type LockPage,
  type LockView,
  readLockPage,
} from "../answers/state-answers.ts";
import { options as callOptions, checkFields } from "../call-options.ts";
import type { CallOptions } from "../client-config.ts";
import { isPassing } from "../requests/failures.ts";
import { type RequestLoop, stateRequest } from "../requests/request-loop.ts";
import { abortError, Scope } from "../requests/scope.ts";
import type { LastingOptions } from "../requests/subscription.ts";
import { lockPath } from "../transport/transport.ts";
import { type Acquired, acquire, type LockOptions } from "./acquisition.ts";
import { nextView, observeHolder, showLock } from "./holder.ts";

/** Pass it as `lock` to each write that must not happen once the lock is lost. */
export interface HeldLock {
  readonly name: string;
  /** The fencing token. It is greater than those of all earlier holders. */
  readonly token: number;
  /** Id of a lease that ends when the lock is released. */
  readonly lease: string;
  /** Aborted with `lock_lost` when the lock is lost, and with the signal of the call. */
  readonly signal: AbortSignal;
  /**
   * The time until `signal` is aborted unless a renewal succeeds. Work that takes time to stop can
   * begin with that early. `lock` and `elect` always give this.
   */
  readonly remainingMs?: () => number;
}

export interface ElectedLeader extends HeldLock {
  /** Changes the value that observers see. Rejects with `lock_lost` if another one leads. */
  readonly proclaim: (value: string, options?: CallOptions) => Promise<void>;
}

type Work<Held, Result> = (held: Held) => Result | Promise<Result>;

/** Names have 1 to 1,024 bytes. The keys below `name/` belong to the lock. */
export interface Locks {
  /**
   * Waits for the lock, runs `work`, releases the lock, and settles as `work` did. But if the lock was
   * lost meanwhile, it rejects with `lock_lost`. It always waits for `work`, which should end soon
   * after its `signal`. A lock is not reentrant.
   */
  lock<Result>(name: string, work: Work<HeldLock, Result>, options?: LockOptions): Promise<Result>;
  /** Like `lock`, with a value of up to 4,096 bytes that observers see. */
  elect<Result>(
    name: string,
    value: string,
    lead: Work<ElectedLeader, Result>,
    options?: LockOptions,
  ): Promise<Result>;
  /**
   * Yields who leads, or undefined for nobody: at once, and then after each change. Tokens never
   * fall. A leader that is gone before the loop asks for the next one is skipped.
   */
  observe(name: string, options?: LastingOptions): AsyncIterable<Holder | undefined>;
  /** Who holds a lock or leads now, and how many wait. */
  showLock(name: string, options?: CallOptions): Promise<LockView>;
  /**
   * One page of the locks that are held. `after` is the `next` of the previous one. `of: "sessions"` lists
   * the keys that Consul's sessions hold.
   */
  listLocks(
    options?: CallOptions & {
      readonly after?: string | undefined;
      readonly limit?: number;
      readonly of?: "leases" | "sessions";
    },
  ): Promise<LockPage>;
}

const readRevision = objectOf({ revision: ["revision", number] });

export function locksOf(loop: RequestLoop): Locks {
  const elect: Locks["elect"] = async (name, value, lead, options = {}) => {
    if (typeof lead !== "function") {
      throw new CaucusError("invalid_argument", `the work must be a function, not ${typeof lead}`);
    }
    const acquired = await acquire(loop.unqueued, { name, value }, options);
    const query = { token: acquired.claim.token };
    const route = `PUT ${lockPath(name, "elections")}` as const;
    const proclaim: ElectedLeader["proclaim"] = async (value, call) => {
      checkFields("proclaim", call, callOptions(), "write");
      await loop.run(stateRequest("write", route, readRevision, { query, body: { value } }), call);
    };
    try {
      return await hold(loop.unqueued, name, acquired, options, (held) =>
        lead({ ...held, proclaim }),
      );
    } finally {
      await acquired.lease.revoke();
    }
  };
  return {
    elect,
    lock: (name, work, options) => elect(name, "", work, options),
    observe: (name, options) => observeHolder(loop.unqueued, name, options),
    listLocks: ({ after, limit, of, ...call } = {}) =>
      loop.run(
        stateRequest("read", "GET /api/locks", readLockPage, { query: { after, limit, of } }),
        call,
      ),
    showLock: (name, call) => showLock(loop, name, call),
  };
}

async function hold<Result>(
  loop: RequestLoop,
  name: string,
  { claim, lease, remainingMs }: Acquired,
  options: LockOptions,
  work: Work<HeldLock, Result>,
): Promise<Result> {
  const lost = (thrown: unknown): CaucusError => {
    const cause = CaucusError.from(thrown);
    const message = `the lock ${JSON.stringify(name)} was lost: ${cause.message}`;
    return new CaucusError("lock_lost", message, { cause });
  };
  // Ends when the lease is lost, or the claim.
  const tenure = new Scope(lease.signal);
  const checkTenure = (): void => {
    if (!lease.isAlive || tenure.signal.aborted) throw lost(abortError(tenure.signal));
  };
  checkTenure();
  const scope = new Scope(options.signal);
  const { signal } = scope;
  signal.throwIfAborted();
  tenure.signal.addEventListener("abort", () => scope.end(lost(abortError(tenure.signal))));
  guard(loop, name, claim, tenure.signal).catch((thrown) => tenure.end(CaucusError.from(thrown)));
  const working = (async () =>
    work({ name, token: claim.token, lease: lease.id, signal, remainingMs }))();
  await Promise.allSettled([working]);
  checkTenure();
  scope.end();
  try {
    // A revocation may not have been noticed yet.
    requireHolder(await showLock(loop, name, { timeoutMs: options.timeoutMs }), claim);
  } catch (thrown) {
    // If no node can tell, it is enough that the lease was alive when the work ended.
    if (!isPassing(CaucusError.from(thrown))) throw lost(thrown);
  }
  return working;
}

/** Rejects as soon as the claim no longer holds the lock. */
async function guard(
  loop: RequestLoop,
  name: string,
  claim: Claim,
  signal: AbortSignal,
): Promise<never> {
  for (let { revision } = claim; ; ) {
    const view = await nextView(loop, name, { key: claim.key, revision }, { signal });
    requireHolder(view, claim);
    revision = view.revision;
  }
}

function requireHolder({ holder }: LockView, { key, token }: Claim): void {
  if (holder?.token !== token) throw new CaucusError("lock_lost", `its key ${key} is gone`);
}
