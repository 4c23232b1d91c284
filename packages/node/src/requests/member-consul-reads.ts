import { assert, CaucusError } from "@caucus/base";
import { keysOfLease } from "@caucus/kv";
import {
  type ConsulTxn,
  type ConsulTxnResult,
  isSessionId,
  leaseOfSession,
  listConsulSessions,
  onlyReads,
  readConsulHead,
  readConsulSession,
  readConsulTxn,
  type SessionLease,
  sessionsAfter,
} from "@caucus/kv/internal";
import type { ReadOptions } from "../api/kv-service.ts";
import type {
  ConsulReads,
  ConsulSessionListing,
  ConsulSessionQuery,
  ListedConsulSession,
  TxnReadOptions,
} from "../api/member/consul-reads.ts";
import { commandError } from "../api/refusals.ts";
import { checkLimit } from "../replica/state-reads.ts";
import type { NodeContext } from "../runtime/node-context.ts";
import { checkedCommand } from "./commands.ts";
import type { FreshReads } from "./fresh-reads.ts";
import type { LongReads } from "./long-reads.ts";
import { requestDeadline } from "./request-deadline.ts";
import { expectedResultBytes } from "./result-size.ts";

/** Of all sessions in one page. */
const PAGE_KEYS_MAX = 10_000;

type Parts = Pick<NodeContext, "clock" | "signal" | "slices" | "state">;

/** Reads Consul's sessions and transactions from the state of a member. It checks no rights. */
export class MemberConsulReads implements ConsulReads {
  readonly #parts: Parts;
  readonly #reads: FreshReads;
  readonly #longReads: LongReads;
  /** One for each request that waits, so the limit on connections bounds them. */
  readonly #waiting = new Set<() => void>();
  /** The index at which they all began to wait. */
  #index = 0;

  constructor(parts: Parts, reads: FreshReads, longReads: LongReads) {
    this.#parts = parts;
    this.#reads = reads;
    this.#longReads = longReads;
  }

  async transact(command: ConsulTxn, options: TxnReadOptions): Promise<ConsulTxnResult> {
    assert(command.operations.every(onlyReads), "a read must change nothing");
    checkedCommand(command, {});
    const { clock, signal, slices, state } = this.#parts;
    if (!signal.aborted) await options.room?.hold(expectedResultBytes(state, command));
    const deadlineMs = requestDeadline(clock.monotonicMs(), options.timeoutMs);
    const result = await this.#reads.read(options, "long", () =>
      this.#longReads.read((reader) => readConsulTxn(reader, command), deadlineMs),
    );
    if (result.kind === "refused") throw commandError(result);
    assert(result.kind === "consul-txn", "a transaction must have the result of one");
    for (const { entries } of result.outcomes)
      slices.owe(entries.reduce((bytes, { record }) => bytes + record.value.length, 0));
    return result;
  }

  async sessions(query: ConsulSessionQuery, options: ReadOptions): Promise<ConsulSessionListing> {
    const { after, keysMax, limit, node } = query;
    checkLimit(limit, 1);
    if (keysMax * limit > PAGE_KEYS_MAX) {
      const message = `a page must have at most ${PAGE_KEYS_MAX} keys, not ${keysMax} for each of ${limit} sessions`;
      throw new CaucusError("invalid_argument", message);
    }
    const from = after === undefined ? undefined : positionAfter(after, node);
    return this.#reads.read(options, "long", () => {
      const { state } = this.#parts;
      const page = listConsulSessions(state, { node }, limit, from);
      const last = page.next && page.sessions.at(-1)?.consulSession;
      return {
        sessions: page.sessions.map((found) => this.#listed(found, keysMax)),
        next: last && `${last.node}/${last.id}`,
        index: readConsulHead(state).index,
      };
    });
  }

  session(id: string, keysMax: number, options: ReadOptions): Promise<ConsulSessionListing> {
    return this.#reads.read(options, "ordinary", () => {
      const { state } = this.#parts;
      const found = readConsulSession(state, id);
      const sessions = found === undefined ? [] : [this.#listed(found, keysMax)];
      return { sessions, next: undefined, index: readConsulHead(state).index };
    });
  }

  async sessionsChanged(index: number, signal: AbortSignal): Promise<void> {
    if (signal.aborted || this.#parts.signal.aborted) return;
    if (readConsulHead(this.#parts.state).index !== index) return;
    this.#index = index;
    await new Promise<void>((resolve) => {
      const end = (): void => {
        this.#waiting.delete(end);
        signal.removeEventListener("abort", end);
        resolve();
      };
      this.#waiting.add(end);
      signal.addEventListener("abort", end);
    });
  }

  /** Call this whenever the state has changed. */
  changed(): void {
    if (this.#waiting.size === 0 || readConsulHead(this.#parts.state).index === this.#index) return;
    for (const end of this.#waiting) end();
  }

  #listed(found: SessionLease, keysMax: number): ListedConsulSession {
    const { consulSession: session, grant, keys: keyCount, owner } = found;
    const keys: Uint8Array[] = [];
    if (keysMax > 0) {
      for (const key of keysOfLease(
        this.#parts.state,
        leaseOfSession(session.id),
        undefined,
        keysMax,
      ))
        if (keys.push(key) >= keysMax) break;
    }
    return { session, index: grant + 1, owner, keyCount, keys };
  }
}

/** @throws CaucusError `invalid_argument` */
function positionAfter(after: string, ofNode: string | undefined): Uint8Array {
  const [, node = "", id = ""] = /^([^/]{1,1024})\/(.*)$/.exec(after) ?? [];
  if (isSessionId(id) && node === (ofNode ?? node)) return sessionsAfter(node, id);
  throw new CaucusError(
    "invalid_argument",
    "after must be where an earlier page of this list ended",
  );
}
