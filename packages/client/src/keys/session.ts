/** Exactly-once writes: each gets a number, and is sent again with it until there is an answer. */
import { CaucusError } from "@caucus/base";
import {
  type OpenedSession,
  readClosedSession,
  readOpenedSession,
} from "../answers/state-answers.ts";
import { type CallOptions, timeoutOf } from "../client-config.ts";
import { CallQueue, type Slots } from "../requests/call-queue.ts";
import { clock } from "../requests/clock.ts";
import { withOutcome } from "../requests/failures.ts";
import { type RequestLoop, stateRequest } from "../requests/request-loop.ts";
import { abortError, Scope } from "../requests/scope.ts";
import { type Keys, keysOf } from "./keys.ts";
import { TEXT } from "./value-format.ts";
import { plainWriter, type Writer } from "./writer.ts";

/**
 * Its writes are sent again after any failure, until their timeout, and count once. Once the session
 * is gone, they fail with `session_expired`: with the outcome `unknown` if they were under way.
 */
export interface Session extends Keys, AsyncDisposable {
  readonly id: number;
  /** Aborted when the session is gone. */
  readonly signal: AbortSignal;
  /** Never rejects: a session that can't be closed expires. */
  close(): Promise<void>;
}

/** Sessions by their ids, for programs that number their writes themselves. */
export interface Sessions {
  open(options?: CallOptions): Promise<OpenedSession>;
  /** Resolves with false if there was no such session. */
  close(id: number, options?: CallOptions): Promise<boolean>;
}

export function sessionsOf(loop: RequestLoop): Sessions {
  return {
    // A session that nobody has heard of expires.
    open: (call) =>
      loop.run(stateRequest("repeatable", "POST /api/sessions", readOpenedSession), call),
    async close(id, call) {
      const route = `DELETE /api/sessions/${Number(id)}` as const;
      return (await loop.run(stateRequest("repeatable", route, readClosedSession), call)).closed;
    },
  };
}

export async function openSession(loop: RequestLoop, call: CallOptions = {}): Promise<Session> {
  const opened = await sessionsOf(loop).open(call);
  const id = opened.session;
  const life = new Scope(call.signal);
  const writerAt = sessionWriters(loop, opened, life);
  const keys = keysOf(loop, writerAt(loop), TEXT);
  if (life.signal.aborted) throw abortError(life.signal);
  // Only writes keep a session alive. In Node.js, this must not keep the process alive as well.
  const touch = (): unknown =>
    keysOf(loop, writerAt(loop.unqueued), TEXT)
      .transaction()
      .commit()
      .catch(() => {});
  const endTouching = clock.repeat(opened.ttlMs / 4, touch);
  let closed: Promise<unknown> | undefined;
  life.signal.addEventListener("abort", () => {
    endTouching();
    closed = sessionsOf(loop)
      .close(id)
      .catch(() => {});
  });
  const close = async (): Promise<void> => {
    life.end(new CaucusError("session_expired", `session ${id} was closed`));
    await closed;
  };
  return { ...keys, id, signal: life.signal, close, [Symbol.asyncDispose]: close };
}

const NUMBERED = `a session numbers its writes itself, so it can't honour the option "session"`;

/** Returns the writer of the session for a loop. All its writers share one window. */
function sessionWriters(
  { queue: next }: RequestLoop,
  opened: OpenedSession,
  life: Scope,
): (loop: RequestLoop) => Writer {
  const window = new SessionWindow(opened.window);
  const queue = new CallQueue(window, { next });
  return (loop) =>
    async (request, options = {}) => {
      const timeoutMs = timeoutOf(loop.config, options);
      const scope = new Scope(life.signal, options.signal);
      const { signal } = scope;
      let isNumbered = false;
      try {
        if (options.session !== undefined) throw new CaucusError("invalid_argument", NUMBERED);
        return await queue.run(timeoutMs, signal, (sequence) => {
          isNumbered = true;
          const session = { id: opened.session, sequence, lowestUnanswered: window.lowest };
          return plainWriter(loop)(request, { ...options, session, signal }).catch((thrown) => {
            // This comes before the window moves, so that no further write is sent.
            if (CaucusError.from(thrown).code === "session_expired") life.end(thrown);
            throw thrown;
          });
        });
      } catch (thrown) {
        throw isNumbered ? thrown : withOutcome(CaucusError.from(thrown), "not_applied");
      } finally {
        scope.detach();
      }
    };
}

/**
 * Numbers the writes of a session. The cluster keeps only so many answers, so a write waits while its
 * number would be too far ahead of the lowest unanswered one.
 */
class SessionWindow implements Slots {
  readonly #size: number;
  /** In ascending order. */
  readonly #unanswered = new Set<number>();
  #next = 1;

  constructor(size: number) {
    this.#size = size;
  }

  get lowest(): number {
    const [lowest = this.#next] = this.#unanswered;
    return lowest;
  }

  take(): number | undefined {
    if (this.#next >= this.lowest + this.#size) return undefined;
    this.#unanswered.add(this.#next);
    return this.#next++;
  }

  /** The write has its answer, or will never be sent again. */
  giveBack(sequence: number): void {
    this.#unanswered.delete(sequence);
  }
}
