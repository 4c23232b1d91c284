/** A copy of a prefix: a list of one revision, and a watch from the next one. */
import { CaucusError } from "@caucus/base";
import type { EntryAnswer } from "../answers/state-answers.ts";
import { type Moment, msSince, now } from "../requests/moment.ts";
import type { RequestLoop } from "../requests/request-loop.ts";
import { Scope } from "../requests/scope.ts";
import { type LastingOptions, latestRevision, persist } from "../requests/subscription.ts";
import { followRevisions } from "./follow-revisions.ts";
import { readPage } from "./reads.ts";
import { decodeRecord, type ValueFormat } from "./value-format.ts";

const PAGE_KEYS = 1_000;

export interface MirrorOptions extends LastingOptions {
  /** Called after these keys have changed together, and not waited for. If it fails, the mirror ends. */
  readonly onChange?: (keys: readonly string[]) => unknown;
}

/** Always shows the keys as they were at one revision. Without its cluster, it only grows older. */
export interface Mirror<Value = string> extends AsyncDisposable {
  /**
   * `key` includes the prefix.
   * @throws CaucusError `invalid_value` for this key alone, or the reason why the mirror has ended
   */
  get(key: string): Value | undefined;
  /** In no particular order. Throws once the mirror has ended. */
  keys(): readonly string[];
  readonly revision: number;
  /** Time since a node last told it news, or that there are none. Up to 11,000 while all is well. */
  readonly ageMs: number;
  /** Aborted when the mirror has ended, for instance with `wrong_cluster`. */
  readonly signal: AbortSignal;
  close(): void;
}

type Slot<Value> = { readonly modRevision: number } & (
  | { readonly value: Value }
  | { readonly error: unknown }
);

export async function openMirror<Out>(
  loop: RequestLoop,
  format: ValueFormat<never, Out>,
  prefix: string,
  options: MirrorOptions,
): Promise<Mirror<Out>> {
  const mirror = new LiveMirror(loop, format, prefix, options);
  await mirror.start();
  return mirror;
}

class LiveMirror<Out> implements Mirror<Out> {
  readonly #loop: RequestLoop;
  readonly #format: ValueFormat<never, Out>;
  readonly #prefix: string;
  readonly #scope: Scope;
  readonly #options: MirrorOptions & { readonly signal: AbortSignal };
  #slots = new Map<string, Slot<Out>>();
  #revision = 0;
  #currentAt: Moment = now();

  constructor(
    loop: RequestLoop,
    format: ValueFormat<never, Out>,
    prefix: string,
    options: MirrorOptions,
  ) {
    this.#loop = loop;
    this.#format = format;
    this.#prefix = prefix;
    this.#scope = new Scope(options.signal);
    this.#options = { ...options, signal: this.signal };
  }

  get revision(): number {
    return this.#revision;
  }

  get ageMs(): number {
    return msSince(this.#currentAt);
  }

  get signal(): AbortSignal {
    return this.#scope.signal;
  }

  get(key: string): Out | undefined {
    this.signal.throwIfAborted();
    const slot = this.#slots.get(key);
    if (slot !== undefined && "error" in slot) throw slot.error;
    return slot?.value;
  }

  keys(): readonly string[] {
    this.signal.throwIfAborted();
    return [...this.#slots.keys()];
  }

  close(): void {
    this.#scope.end();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  async start(): Promise<void> {
    const loaded = this.#load();
    loaded.then(() => this.#run()).catch((thrown) => this.#scope.end(CaucusError.from(thrown)));
    await loaded;
  }

  async #run(): Promise<never> {
    for (let isBehind = false; ; isBehind = true) {
      try {
        if (isBehind) this.#tell(await persist(this.#loop, this.#options, () => this.#load()));
        await this.#follow();
      } catch (thrown) {
        if (this.signal.aborted || CaucusError.from(thrown).code !== "compacted") throw thrown;
      }
    }
  }

  /** Replaces everything. Returns the keys that have changed by that. */
  async #load(): Promise<readonly string[]> {
    const began = now();
    const revision = await latestRevision(this.#loop, this.#options);
    const slots = new Map<string, Slot<Out>>();
    let last: EntryAnswer | undefined;
    for (let hasMore = true; hasMore; ) {
      const place = {
        revision,
        limit: PAGE_KEYS,
        after: last?.key,
        afterEncoding: last?.keyEncoding,
      };
      const { entries, more } = await readPage(this.#loop, this.#prefix, {
        ...this.#options,
        ...place,
      });
      for (const entry of entries) slots.set(entry.key, await this.#slotOf(entry.key, entry));
      [last, hasMore] = [entries.at(-1), more];
    }
    const old = this.#slots;
    [this.#slots, this.#revision, this.#currentAt] = [slots, revision, began];
    const keys = [...new Set([...old.keys(), ...slots.keys()])];
    return keys.filter((key) => old.get(key)?.modRevision !== slots.get(key)?.modRevision);
  }

  async #follow(): Promise<void> {
    const options = { ...this.#options, latest: this.#revision, isPatient: true };
    const revisions = followRevisions(this.#loop, { prefix: this.#prefix }, options);
    for await (const { events, isCurrent, revision } of revisions) {
      const slots = await Promise.all(
        events.map(({ key, record }) => record && this.#slotOf(key, record)),
      );
      // Nothing is awaited from here on, so that nobody sees half of a revision.
      for (const [place, { key }] of events.entries()) {
        const slot = slots[place];
        if (slot === undefined) this.#slots.delete(key);
        else this.#slots.set(key, slot);
      }
      this.#revision = revision;
      if (isCurrent) this.#currentAt = now();
      this.#tell(events.map(({ key }) => key));
    }
  }

  /** Does not wait for the program: the mirror would fall behind without knowing it. */
  #tell(keys: readonly string[]): void {
    if (keys.length === 0 || this.signal.aborted) return;
    const told = Promise.resolve(this.#options.onChange?.(keys));
    told.catch((thrown) => this.#scope.end(CaucusError.from(thrown)));
  }

  #slotOf(
    key: string,
    record: Omit<EntryAnswer, "key" | "keyEncoding" | "flags" | "holder">,
  ): Promise<Slot<Out>> {
    const { modRevision } = record;
    return decodeRecord(this.#format, key, record).catch((error) => ({ modRevision, error }));
  }
}
