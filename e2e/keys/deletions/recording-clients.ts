/**
 * Clients and watches on every member, and the check of what they saw. Each answer names its revision, and the watches
 * give the order of all writes. So the history is linearizable if each answer fits a model at its revision, and is not
 * older than an answer that came before its request. Unlike a check of each key, this also judges counts of the range.
 */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "@caucus/base/testing";
import { ask, type Endpoint } from "@caucus/cli/testing";
import { Connection } from "../../mixed/apis.ts";
import { FILLED_VALUE } from "./deleting-cluster.ts";

/** The range that is deleted. */
export const OLD = "old/";
/** The only key outside the range, just behind it. */
export const BYSTANDER = "other";
const TIMEOUT_MS = 3_000;
const RETRY_MS = 100;

/** A deletion has no value. */
type KeyEvent = readonly [key: string, value?: string];
type Revisions = (readonly KeyEvent[])[];

export interface Operation {
  readonly kind: "put" | "get" | "count" | "delete";
  /** A prefix for the last two kinds. */
  readonly key: string;
  /** The highest revision that anybody had seen before the request; 0 for a local read. */
  readonly seen: number;
  revision?: number;
  /** What was put or got, or the count. */
  value?: string | number | undefined;
  isRefused?: boolean;
}

export class RecordingClients {
  readonly operations: Operation[] = [];
  /** For each member's watch, the events by revision. A new cluster is at revision 1. */
  readonly watched: readonly Revisions[];
  readonly #ending = new AbortController();
  readonly #running: Promise<unknown>;
  #seen = 0;
  #bystanderPuts = 0;

  /** `keys` are some of the range. The first member is watched at `etcd`, and the others through our own API. */
  constructor(nodes: readonly Endpoint[], etcd: Endpoint, keys: readonly string[]) {
    this.watched = nodes.map(() => [[], []]);
    this.#running = Promise.all(
      nodes.flatMap((node, at) => [
        this.#repeat(() =>
          (at === 0 ? watchEtcd : watchOwn)(
            new Connection(at === 0 ? etcd : node, "", this.#ending.signal),
            this.watched[at] ?? [],
          ),
        ),
        this.#repeat(async () => {
          await this.perform(node, "put", BYSTANDER);
          this.#bystanderPuts++;
          await this.perform(node, "get", BYSTANDER);
        }, 0),
        ...(["put", "get", "count"] as const).map((kind) =>
          this.#repeat(() => {
            const key = kind === "count" ? OLD : keys[Math.floor(Math.random() * keys.length)];
            return this.perform(node, kind, key ?? "", kind !== "put" && Math.random() < 0.5);
          }),
        ),
      ]),
    );
    this.#running.catch(() => {});
  }

  /** Records one request, and rejects unless it succeeds. */
  async perform(
    node: Endpoint,
    kind: Operation["kind"],
    key: string,
    isLocal = false,
  ): Promise<void> {
    const operation: Operation = { kind, key, seen: isLocal ? 0 : this.#seen };
    if (kind === "put") operation.value = `${this.operations.length}`;
    this.operations.push(operation);
    const read = `/api/kv?prefix=${key}&consistency=${isLocal ? "local" : "linearizable"}&`;
    const [path, json] = {
      put: ["/api/write?", { key, value: operation.value }] as const,
      delete: ["/api/txn?", { success: [{ op: "delete", prefix: key }] }] as const,
      get: [read] as const,
      count: [`${read}count_only=true&`] as const,
    }[kind];
    const timeoutMs = kind === "delete" ? 60_000 : TIMEOUT_MS;
    const limitMs = timeoutMs + 1_000;
    const { body, status } = await ask(node, `${path}timeout_ms=${timeoutMs}`, { json, limitMs });
    const { count, entries, outcome, results, revision } = Object(body);
    operation.isRefused = outcome === "not_applied";
    assert.ok(status === 200 || status === 503 || status === 504, JSON.stringify(body));
    if (status !== 200) throw new Error(JSON.stringify(body));
    operation.revision = revision;
    operation.value ??= kind === "get" ? entries[0]?.value : (count ?? results[0].count);
    this.#seen = Math.max(this.#seen, revision);
  }

  /** Resolves once so many more puts outside the range are acknowledged. */
  async progress(puts: number): Promise<void> {
    const wanted = this.#bystanderPuts + puts;
    const reached = () => this.#bystanderPuts >= wanted || this.#ending.signal.aborted;
    await Promise.race([this.#running, eventually(`${puts} more puts`, reached, 180_000)]);
  }

  /** Resolves once all watches have that revision. */
  async reach(revision: number): Promise<void> {
    const reached = () => this.watched.every(({ length }) => length > revision);
    await Promise.race([this.#running, eventually(`the events of ${revision}`, reached, 180_000)]);
  }

  async stop(): Promise<void> {
    this.#ending.abort();
    await this.#running;
  }

  async #repeat(attempt: () => Promise<void>, pauseMs = RETRY_MS): Promise<void> {
    while (!this.#ending.signal.aborted) {
      const hasFailed = await attempt().catch((thrown) => {
        if (thrown instanceof assert.AssertionError) throw thrown;
        return true;
      });
      await sleep(hasFailed ? RETRY_MS : pauseMs);
    }
  }
}

function append(revisions: Revisions, revision: number, events: readonly KeyEvent[]): void {
  assert.equal(revision, revisions.length, "a revision is missing, repeated or out of order");
  revisions.push(events);
}

async function watchOwn(at: Connection, revisions: Revisions): Promise<void> {
  let parts: KeyEvent[] = [];
  for await (const line of at.lines(`GET /api/watch?prefix=&revision=${revisions.length}`)) {
    const { events, more, revision } = line.startsWith("data: ") && JSON.parse(line.slice(6));
    if (events === undefined) continue;
    for (const { key, record } of events) parts.push(record ? [key, record.value] : [key]);
    if (more) continue;
    append(revisions, revision, parts);
    parts = [];
  }
}

/** A response of etcd has only whole revisions. */
async function watchEtcd(at: Connection, revisions: Revisions): Promise<void> {
  const all = { key: btoa("\0"), range_end: btoa("\0"), start_revision: revisions.length };
  for await (const line of at.lines("POST /v3/watch", { create_request: all })) {
    const told = new Map<string, KeyEvent[]>();
    for (const { kv, type } of JSON.parse(line).result?.events ?? []) {
      const events = told.get(kv.mod_revision) ?? [];
      events.push(type === "DELETE" ? [atob(kv.key)] : [atob(kv.key), atob(kv.value)]);
      told.set(kv.mod_revision, events);
    }
    for (const [revision, events] of told) append(revisions, Number(revision), events);
  }
}

/** Yields each revision with the keys as they were then. A deletion must have an event for each key of the range. */
function* replay(revisions: Revisions): Generator<[number, ReadonlyMap<string, string>]> {
  const keys = new Map<string, string>();
  for (const [revision, events] of revisions.entries()) {
    if (events.some((event) => event.length === 1)) {
      const all = [...keys.keys()]
        .filter((key) => key.startsWith(OLD))
        .sort((a, b) => (a < b ? -1 : 1));
      assert.ok(events.join() === all.join(), `revision ${revision} is not all of a deletion`);
    }
    for (const [key, value] of events)
      if (value === undefined) keys.delete(key);
      else keys.set(key, value);
    yield [revision, keys];
  }
}

/** Judges the answers up to the last of `revisions`, and returns their number. */
export function checkAnswers(operations: readonly Operation[], revisions: Revisions): number {
  const answered = revisions.map((): Operation[] => []);
  for (const operation of operations) answered[operation.revision ?? -1]?.push(operation);
  const puts = new Map(operations.flatMap((one) => (one.kind === "put" ? [[one.value, one]] : [])));
  for (const [revision, keys] of replay(revisions)) {
    const events = revisions[revision] ?? [];
    const [key, value = FILLED_VALUE] = events[0] ?? [];
    if (value !== FILLED_VALUE) {
      const put = puts.get(value);
      const isExplained = put !== undefined && put.key === key && !put.isRefused;
      assert.ok(isExplained && put.seen < revision, `no put explains revision ${revision}`);
      puts.delete(value);
    }
    for (const operation of answered[revision] ?? []) {
      const { key, kind, seen } = operation;
      const expected = {
        put: () => (events[0]?.[0] === key ? events[0][1] : undefined),
        delete: () => events.filter((event) => event.length === 1).length,
        get: () => keys.get(key),
        count: () => keys.size - Number(keys.has(BYSTANDER)),
      }[kind]();
      assert.ok(revision >= seen, `${JSON.stringify(operation)} is stale`);
      assert.equal(operation.value, expected, `${JSON.stringify(operation)}, not ${expected}`);
    }
  }
  return answered.flat().length;
}
