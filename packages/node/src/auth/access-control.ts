import { type Logger, silentLogger } from "@caucus/base";
import {
  type AuthCounters,
  type AuthTable,
  type AuthView,
  type Command,
  deadKeptMs,
  hasEtcdUsers,
  listAuthRecords,
  type Principal,
  type RecordIn,
  readAuthRecord,
  readAuthUsage,
  readCounters,
  type StateCounters,
  type StateReader,
  subjectsOfRights,
  type TokenRecord,
} from "@caucus/kv";
import type { KeyValues, WriteResult } from "../api/key-values.ts";
import type { Leases } from "../api/lease-service.ts";
import type { ReadOptions } from "../api/request-options.ts";
import type { StoreParts } from "../requests/store.ts";
import type { NodeContext } from "../runtime/node-context.ts";
import { DateJumps } from "./date-jumps.ts";
import { ExpiringCredentials } from "./expiring-credentials.ts";
import { Holds } from "./holds.ts";
import { UserMeters } from "./user-meters.ts";

/** Finding the date of the voters' clocks takes longer than judging a request. */
const DATE_EVERY_MS = 500;
/** How often the last use of a token is recorded. Each time costs a log entry. */
const TOUCH_EVERY_MS = 3_600_000;
const TOUCHED_MAX = 20_000;
/** N320: for how long the date must have run steadily before it causes a deletion; less in a full table. */
const STEADY_MS = { least: 30_000, most: 86_400_000 } as const;

export interface AccessControlParts extends Pick<NodeContext, "clock" | "signal" | "sleep"> {
  readonly state: StateReader;
  readonly service: KeyValues & Leases;
  readonly storeParts: StoreParts;
  /** The time that the voters' clocks agree on, in ms since the epoch; 0 if they do not. */
  readonly agreedDateMs: () => number;
  readonly logger?: Logger;
}

/** What one node knows about rights, and what all of its `CheckedCaller`s share. */
export class AccessControl {
  /** Checks no rights. */
  readonly service: KeyValues & Leases;
  /** For the store of each caller. */
  readonly storeParts: StoreParts;
  readonly holds: Holds;
  readonly meters: UserMeters;
  readonly expiring: ExpiringCredentials = new ExpiringCredentials(() => this.view());
  readonly #parts: AccessControlParts;
  /** When this node last recorded the use of each token. */
  readonly #touchedMs = new Map<string, number>();
  readonly #catchUps = new Map<number, Promise<unknown>>();
  readonly #jumps: DateJumps;
  #counters: StateCounters | undefined;
  #askedMs = Number.NEGATIVE_INFINITY;
  #dateOffsetMs: number | undefined;

  constructor(parts: AccessControlParts) {
    this.#parts = parts;
    this.service = parts.service;
    this.storeParts = parts.storeParts;
    this.holds = new Holds(parts, () => this.auth.version);
    this.meters = new UserMeters(parts.clock);
    this.#jumps = new DateJumps(parts.logger ?? silentLogger);
  }

  /** Call this whenever the state has changed. */
  changed(): void {
    this.#counters = undefined;
  }

  /** From what this node has applied, like everything below. */
  get auth(): AuthCounters {
    return this.#latest().auth;
  }

  get level(): number {
    return this.#latest().level;
  }

  /** Whether certificates, names and leases follow etcd's rules. */
  get hasEtcdUsers(): boolean {
    return hasEtcdUsers(this.view());
  }

  /**
   * The cluster's date. While the voters' clocks disagree, it goes on from their last agreement, as the
   * replicated date does. Only a node that knows of none has to trust its own clock.
   */
  dateMs(): number {
    const { agreedDateMs, clock } = this.#parts;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#askedMs >= DATE_EVERY_MS) {
      this.#askedMs = nowMs;
      const agreedMs = agreedDateMs();
      if (agreedMs !== 0) this.#dateOffsetMs = agreedMs - nowMs;
    }
    if (this.#dateOffsetMs !== undefined) return Math.floor(nowMs + this.#dateOffsetMs);
    return Math.floor(Math.max(clock.wallMs(), this.#latest().dateMs));
  }

  /** N320: the date without recent jumps ahead. Call this often, so that they are noticed. */
  trustedDateMs(): number {
    return this.#jumps.look(this.dateMs(), this.#parts.clock.monotonicMs()).trustedMs;
  }

  /** N320: the date by which expired records may be deleted; 0 until it has run steadily for long enough. */
  deletionDateMs(): number {
    const { clock, state } = this.#parts;
    const { steadyMs, trustedMs } = this.#jumps.look(this.dateMs(), clock.monotonicMs());
    const neededMs = Math.max(STEADY_MS.least, deadKeptMs(readAuthUsage(state)));
    return steadyMs >= Math.min(neededMs, STEADY_MS.most) ? trustedMs : 0;
  }

  view(): AuthView & { readonly state: StateReader } {
    return { state: this.#parts.state, auth: this.auth, dateMs: this.dateMs() };
  }

  read<Table extends AuthTable>(table: Table, name: string): RecordIn<Table> | undefined {
    return readAuthRecord(this.#parts.state, table, name);
  }

  list<Table extends AuthTable>(
    table: Table,
    after: string,
    limit: number,
  ): readonly RecordIn<Table>[] {
    return listAuthRecords(this.#parts.state, table, after, limit);
  }

  /**
   * Resolves once this node has applied every write that was acknowledged before the call, or
   * `maxStaleMs` before it. Fails like a linearizable read.
   */
  catchUp(maxStaleMs = 0): Promise<unknown> {
    // One message can renew a thousand leases. Calls share a read that has not begun yet.
    const shared =
      this.#catchUps.get(maxStaleMs) ??
      Promise.resolve().then(() => {
        this.#catchUps.delete(maxStaleMs);
        return this.service.history(maxStaleMs === 0 ? {} : { consistency: "local", maxStaleMs });
      });
    this.#catchUps.set(maxStaleMs, shared);
    return shared;
  }

  /** N102: a read that waits only until the principal's rights are at most this old. */
  rightsWithin(principal: Principal, maxStaleMs: number): ReadOptions {
    const consistency = maxStaleMs === 0 ? "linearizable" : "local";
    return { consistency, maxStaleMs, dependsOn: () => subjectsOfRights(this.view(), principal) };
  }

  /** Writes on the node's own behalf. */
  writeAsMember(command: Command): Promise<WriteResult> {
    return this.service.write(command, { principal: { kind: "member" } });
  }

  /** Records in the background that a token is in use. */
  touch({ name: id, usedAtMs: recordedMs }: TokenRecord, usedAtMs: number): void {
    if (usedAtMs - Math.max(recordedMs, this.#touchedMs.get(id) ?? 0) < TOUCH_EVERY_MS) return;
    if (this.#touchedMs.size >= TOUCHED_MAX) this.#touchedMs.clear();
    this.#touchedMs.set(id, usedAtMs);
    this.writeAsMember({ kind: "touch-token", id, usedAtMs }).catch(() =>
      this.#touchedMs.delete(id),
    );
  }

  #latest(): StateCounters {
    this.#counters ??= readCounters(this.#parts.state);
    return this.#counters;
  }
}
