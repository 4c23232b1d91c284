/**
 * N108: Consul keeps no history, so whoever writes its policies takes a replaced or deleted value for gone.
 * A token of Consul is therefore shown only values that were current at some time during its request,
 * its watch, or the list through which it pages. A token that may save a backup has all values anyway.
 */
import { CaucusError, latin1 } from "@caucus/base";
import {
  type Command,
  compareBytes,
  currentRevision,
  type KeyOperation,
  type KeyRange,
} from "@caucus/kv";
import type { KeyListing, KeyReading, ListOptions } from "../api/key-values.ts";
import {
  closedBy,
  type KeyWatch,
  type RevisionMessage,
  type WatchEvent,
  type WatchSink,
} from "../api/key-watch.ts";
import { FIND_REPLACED, isReplaced } from "../readers/find-replaced.ts";
import type { NodeContext } from "../runtime/node-context.ts";
import type { Authorizer } from "./authorizer.ts";

const WHY = 'a token of Consul is shown old values only if it has acl = "write"';
/** A list that is forgotten goes on as long as the rest of it is unchanged. */
const LISTS_MAX = 1_000;
const LIST_IDLE_MS_MAX = 5 * 60_000;

interface OpenList {
  from: Uint8Array;
  /** Clients with one token may page through the same list. */
  readers: number;
  untilMs: number;
}

/** The lists of which tokens have been given a page, and not yet the last. The oldest come first. */
export type OpenLists = Map<string, OpenList>;

export interface OldValuesParts extends Pick<NodeContext, "clock" | "readers" | "state"> {
  readonly openLists: OpenLists;
}

/** Keeps old values from one request of a token of Consul. */
export class OldValues {
  readonly #parts: OldValuesParts;
  readonly #authorizer: Authorizer;
  readonly #token: string;
  /** A long response is read in pages, at the revision that was the latest for its first one. */
  #firstRevision: number = Number.POSITIVE_INFINITY;

  /** Undefined for any other client. */
  static of(parts: OldValuesParts, authorizer: Authorizer | undefined): OldValues | undefined {
    const principal = authorizer?.principal;
    if (authorizer === undefined || principal?.kind !== "acl") return undefined;
    return new OldValues(parts, authorizer, principal.hash);
  }

  private constructor(parts: OldValuesParts, authorizer: Authorizer, token: string) {
    this.#parts = parts;
    this.#authorizer = authorizer;
    this.#token = token;
  }

  get #areShown(): boolean {
    return this.#authorizer.currentPermissions()?.rights.has("backup") === true;
  }

  /** @throws CaucusError `permission_denied` */
  checkKey(key: Uint8Array, { record, revision }: KeyReading): void {
    if (record === undefined || this.#areShown) return;
    if (isReplaced(this.#parts.state, key, record.modRevision, revision))
      this.#refuse("the key has changed since that revision");
  }

  /**
   * A transaction that writes is executed by all members, which know nothing of this rule. So it is
   * judged by what it asks.
   * @throws CaucusError `permission_denied`
   */
  checkCommand(command: Command): void {
    if (asksForPast(command) && !this.#areShown)
      this.#refuse("a transaction can't get values at a revision");
  }

  /**
   * Reads a page with `read`. The whole rest of the range is judged, because clients share long responses.
   * @throws CaucusError `compacted`, after which clients begin their list again
   */
  async list(
    range: KeyRange,
    { keysOnly, revision }: ListOptions,
    check: () => void,
    read: () => KeyListing | Promise<KeyListing>,
  ): Promise<KeyListing> {
    const { readers, state } = this.#parts;
    const until = currentRevision(state);
    const page = await read();
    if (revision === undefined) this.#firstRevision = Math.min(this.#firstRevision, page.revision);
    if (keysOnly === true || this.#areShown) return page;
    const name = `${this.#token} ${revision ?? page.revision} ${range.to && latin1(range.to)}`;
    if (revision !== undefined && this.#goesOn(name, range, page)) return page;
    if (revision !== undefined && revision < Math.min(until, this.#firstRevision)) {
      const scope = { state, revision: until, check };
      if (await readers.run(FIND_REPLACED, { range, revision, until }, scope)) {
        const message = `some of these keys have changed since revision ${revision}, and ${WHY}`;
        throw new CaucusError("compacted", message, { oldestRevision: until });
      }
    }
    if (page.next !== undefined && (page.encoded?.keys ?? page.entries.length) > 0)
      this.#open(name, range);
    return page;
  }

  /** A watch that comes to an old value ends like one whose history is compacted, so its client lists again. */
  watch(open: (sink: WatchSink) => KeyWatch, sink: WatchSink): KeyWatch {
    const { state } = this.#parts;
    const start = currentRevision(state);
    let isOver = false;
    const close = (): void => {
      isOver = true;
      watch.close();
    };
    const watch = open({
      tell: (message) => {
        if (message.kind !== "events" || message.revision > start || this.#areShown)
          return sink.tell(message);
        const shown = this.#withoutOld(message);
        if (shown !== undefined) return sink.tell(shown);
        const oldest = currentRevision(state);
        // A sink must not close its watch while it is told something.
        queueMicrotask(() => {
          if (isOver) return;
          close();
          const reason = `a value of revision ${message.revision} has since been replaced or deleted, and ${WHY}`;
          sink.end({ kind: "compacted", oldest, reason });
        });
        return "declined";
      },
      tellJoined: (messages) =>
        (messages[0]?.revision ?? 0) > start || this.#areShown
          ? sink.tellJoined?.(messages)
          : undefined,
      end(reason) {
        isOver = true;
        sink.end(reason);
      },
    });
    return closedBy(watch, close);
  }

  /** Undefined if a value that it has written is gone. What it has replaced is left out, as after a compaction. */
  #withoutOld(message: RevisionMessage): RevisionMessage | undefined {
    const { state } = this.#parts;
    const now = currentRevision(state);
    const isOld = ({ key, record }: WatchEvent): boolean =>
      record !== undefined && isReplaced(state, key, record.modRevision, now);
    if (message.events.some(isOld)) return undefined;
    const events = message.events.map(
      (event): WatchEvent =>
        event.previous
          ? { ...event, previous: undefined, isPreviousCompacted: true, isPreviousWithheld: true }
          : event,
    );
    return { ...message, events };
  }

  #goesOn(name: string, { from }: KeyRange, { next }: KeyListing): boolean {
    const { clock, openLists } = this.#parts;
    const list = openLists.get(name);
    if (list === undefined || compareBytes(from, list.from) < 0) return false;
    openLists.delete(name);
    if (list.untilMs < clock.monotonicMs()) return false;
    list.untilMs = clock.monotonicMs() + LIST_IDLE_MS_MAX;
    if (next !== undefined || --list.readers > 0) openLists.set(name, list);
    return true;
  }

  #open(name: string, { from }: KeyRange): void {
    const { clock, openLists } = this.#parts;
    const other = openLists.get(name);
    openLists.delete(name);
    openLists.set(name, {
      from: other && compareBytes(other.from, from) < 0 ? other.from : new Uint8Array(from),
      readers: (other?.readers ?? 0) + 1,
      untilMs: clock.monotonicMs() + LIST_IDLE_MS_MAX,
    });
    const [oldest] = openLists.keys();
    if (openLists.size > LISTS_MAX && oldest !== undefined) openLists.delete(oldest);
  }

  #refuse(what: string): never {
    const error = new CaucusError("permission_denied", `${what}: ${WHY}`);
    this.#authorizer.refused(error);
    throw error;
  }
}

function asksForPast(step: Command | KeyOperation): boolean {
  if (step.kind === "fenced") return asksForPast(step.command);
  if (step.kind === "transact") return [...step.success, ...step.failure].some(asksForPast);
  return step.kind === "get" && step.revision !== undefined && step.returns === "records";
}
