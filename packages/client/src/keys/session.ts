/** Exactly-once writes: each gets a number, and is sent again with it until there is an answer. */
import { CaucusError } from "@caucus/base";
import {
  type OpenedSession,
  readClosedSession,
  readOpenedSession,
} from "../answers/state-answers.ts";
import { type CallOptions, timeoutOf } from "../client-config.ts";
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
  const keys = keysOf(loop, sessionWriter(loop, opened, life), TEXT);
  if (life.signal.aborted) throw abortError(life.signal);
  // Only writes keep a session alive. In Node.js, this must not keep the process alive as well.
  const touch = (): unknown =>
    keys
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

function sessionWriter(loop: RequestLoop, opened: OpenedSession, life: Scope): Writer {
  const window = new SessionWindow(opened.window);
  return async (request, options = {}) => {
    const deadlineMs = clock.monotonicMs() + timeoutOf(loop.config, options);
    const scope = new Scope(life.signal, options.signal);
    const { signal } = scope;
    let sequence: number | undefined;
    try {
      if (options.session !== undefined) throw new CaucusError("invalid_argument", NUMBERED);
      sequence = await window.take(deadlineMs, signal);
      const session = { id: opened.session, sequence, lowestUnanswered: window.lowest };
      const timeoutMs = Math.max(1, Math.round(deadlineMs - clock.monotonicMs()));
      return await plainWriter(loop)(request, { ...options, session, signal, timeoutMs });
    } catch (thrown) {
      const error = CaucusError.from(thrown);
      if (sequence === undefined) throw withOutcome(error, "not_applied");
      if (error.code === "session_expired") life.end(error);
      throw error;
    } finally {
      scope.detach();
      if (sequence !== undefined) window.giveBack(sequence);
    }
  };
}

/**
 * Numbers the writes of a session. The cluster keeps only so many answers, so a write waits while its
 * number would be too far ahead of the lowest unanswered one.
 */
class SessionWindow {
  readonly #size: number;
  /** In ascending order. */
  readonly #unanswered = new Set<number>();
  /** In order of arrival. Each waits only until its deadline. */
  readonly #waiting = new Set<(sequence: number) => void>();
  #next = 1;

  constructor(size: number) {
    this.#size = size;
  }

  get lowest(): number {
    const [lowest = this.#next] = this.#unanswered;
    return lowest;
  }

  /** @throws CaucusError `overloaded` at the deadline, or that of the signal */
  take(deadlineMs: number, signal: AbortSignal): Promise<number> {
    return new Promise((resolve, reject) => {
      const scope = new Scope(signal);
      scope.signal.throwIfAborted();
      const begin = (sequence: number): void => {
        scope.detach();
        resolve(sequence);
      };
      scope.signal.addEventListener("abort", () => {
        this.#waiting.delete(begin);
        reject(abortError(scope.signal));
      });
      this.#waiting.add(begin);
      const limit = `a session has at most ${this.#size} writes under way`;
      scope.endAt(deadlineMs, () => CaucusError.overloaded(limit));
      this.#admit();
    });
  }

  /** The write has its answer, or will never be sent again. */
  giveBack(sequence: number): void {
    this.#unanswered.delete(sequence);
    this.#admit();
  }

  #admit(): void {
    for (const begin of this.#waiting) {
      if (this.#next >= this.lowest + this.#size) return;
      this.#waiting.delete(begin);
      this.#unanswered.add(this.#next);
      begin(this.#next++);
    }
  }
}
