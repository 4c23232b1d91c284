import { setTimeout as sleep } from "node:timers/promises";
import type { Scheduler } from "@caucus/base";

const LOOK_EVERY_MS = 200;
/** On an agent, each may be a question to a member. */
const SIGHTS_AT_ONCE = 128;

type Sight = () => Promise<string | undefined>;

interface Followed {
  readonly sight: Sight;
  readonly first: Promise<unknown>;
  readonly changed: () => void;
}

/** H186: tells waits whose answers are filtered by rights when those rights have changed. */
export class Sights {
  readonly #rightsVersion: () => number | undefined;
  readonly #scheduler: Scheduler;
  readonly #followed = new Set<Followed>();
  #isLooking = false;

  constructor(rightsVersion: () => number | undefined, scheduler: Scheduler) {
    this.#rightsVersion = rightsVersion;
    this.#scheduler = scheduler;
  }

  /** Calls `changed` once `sight` gives another text than now, or fails. Returns the function that ends it. */
  follow(sight: Sight, changed: () => void): () => void {
    const followed = { sight, first: sight().catch(changed), changed };
    this.#followed.add(followed);
    if (!this.#isLooking) void this.#keepLooking();
    return () => void this.#followed.delete(followed);
  }

  async #keepLooking(): Promise<void> {
    this.#isLooking = true;
    for (let version = this.#rightsVersion(); this.#followed.size > 0; ) {
      await sleep(LOOK_EVERY_MS, undefined, { ref: false });
      if (this.#followed.size === 0 || version === this.#rightsVersion()) continue;
      version = this.#rightsVersion();
      const all = [...this.#followed];
      for (let at = 0; at < all.length; at += SIGHTS_AT_ONCE) {
        const some = all.slice(at, at + SIGHTS_AT_ONCE);
        await this.#scheduler.call("events", () => Promise.all(some.map(look)));
      }
    }
    this.#isLooking = false;
  }
}

async function look({ changed, first, sight }: Followed): Promise<void> {
  if ((await sight().catch(changed)) !== (await first)) changed();
}
