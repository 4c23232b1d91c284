import { printable, putNewest } from "@caucus/base";

/** The oldest entry makes room, so a crowd of strangers costs no more memory. */
const ENTRIES_MAX = 64;
const KEPT_MS = 300_000;
const TEXT_LENGTH_MAX = 300;

/** It never names a key: whoever may view the cluster can read it. */
export interface RefusedClient {
  readonly address: string;
  /** Undefined unless its credential was valid. */
  readonly user: string | undefined;
  readonly why: string;
}

interface Entry extends RefusedClient {
  /** The latest that it has tried. */
  readonly action: string;
  readonly count: number;
  readonly lastMs: number;
}

/** H184: who was refused lately, and why. An operator sees this before the client's own log. */
export class RefusedClients {
  readonly #entries = new Map<string, Entry>();

  note({ address, user, why }: RefusedClient, action: string): void {
    const name = JSON.stringify([address, user, why]);
    const [before, lastMs] = [this.#entries.get(name), performance.now()];
    const count = before !== undefined && lastMs - before.lastMs < KEPT_MS ? before.count + 1 : 1;
    putNewest(this.#entries, name, { address, user, why, action, count, lastMs }, ENTRIES_MAX);
  }

  /** The latest comes first. */
  list(): readonly (Omit<Entry, "lastMs"> & { readonly agoMs: number })[] {
    const shown = (text: string): string => printable(text.slice(0, TEXT_LENGTH_MAX));
    return [...this.#entries.values()]
      .map(({ action, address, count, lastMs, user, why }) => ({
        address,
        user: user && shown(user),
        why: shown(why),
        action: shown(action),
        count,
        agoMs: Math.round(performance.now() - lastMs),
      }))
      .filter(({ agoMs }) => agoMs < KEPT_MS)
      .reverse();
  }
}
