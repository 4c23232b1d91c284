/** Reads that wait for a change. V9: a change wakes only those whose answer it concerns. */
import { CaucusError } from "@caucus/base";
import { foldCase } from "@caucus/kv";
import type { Catalog, CatalogChange } from "../core/catalog.ts";
import type { Timers } from "./ports.ts";

const LISTS = ["services", "nodes", "health"] as const;

/** One service; what is registered; which nodes there are; or anything that consumers can see. */
export type Topic = { readonly service: string } | (typeof LISTS)[number];

const WAITERS_MAX = 20_000;

export function indexOfTopic(catalog: Catalog, topic: Topic): number {
  if (typeof topic === "string") return catalog.head[`${topic}Index`];
  return catalog.service(topic.service).index;
}

interface Waiter {
  readonly index: number;
  end(): void;
}

export class Waiters {
  readonly #catalog: Catalog;
  readonly #timers: Timers;
  readonly #groups = new Map<string, { readonly topic: Topic; readonly waiters: Set<Waiter> }>();
  #count = 0;

  constructor(catalog: Catalog, timers: Timers) {
    this.#catalog = catalog;
    this.#timers = timers;
  }

  get count(): number {
    return this.#count;
  }

  /** Resolves once the topic's index is above `index`, after `waitMs`, or when the signal is aborted. */
  async wait(topic: Topic, index: number, waitMs: number, signal: AbortSignal): Promise<void> {
    if (signal.aborted || indexOfTopic(this.#catalog, topic) > index) return;
    if (this.#count >= WAITERS_MAX) {
      throw CaucusError.overloaded(`${WAITERS_MAX} reads wait for a change of the registry`);
    }
    const key = typeof topic === "string" ? topic : `/${foldCase(topic.service)}`;
    const group = this.#groups.get(key) ?? { topic, waiters: new Set() };
    this.#groups.set(key, group);
    await new Promise<void>((resolve) => {
      const end = (): void => {
        cancel();
        signal.removeEventListener("abort", end);
        group.waiters.delete(waiter);
        if (group.waiters.size === 0) this.#groups.delete(key);
        this.#count--;
        resolve();
      };
      const waiter = { index, end };
      const cancel = this.#timers.after(waitMs, end);
      signal.addEventListener("abort", end);
      group.waiters.add(waiter);
      this.#count++;
    });
  }

  changed({ isReload, services }: CatalogChange): void {
    const keys = isReload
      ? [...this.#groups.keys()]
      : [...LISTS, ...[...services].map((name) => `/${name}`)];
    for (const key of keys) {
      const group = this.#groups.get(key);
      if (group === undefined) continue;
      const index = indexOfTopic(this.#catalog, group.topic);
      // The indexes of another cluster may be lower.
      for (const waiter of group.waiters) {
        if (index > waiter.index || this.#catalog.head.index < waiter.index) waiter.end();
      }
    }
  }
}
