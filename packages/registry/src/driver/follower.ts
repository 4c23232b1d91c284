/** Keeps a node's copy up to date, and lets others wait for it. */

import { CaucusError, DecodeError, type Logger } from "@caucus/base";
import { FEED_START } from "@caucus/kv";
import { Catalog, type CatalogChange } from "../core/catalog.ts";
import { isRefusal } from "./known-users.ts";
import type { Pauses } from "./pauses.ts";
import type { ClusterLink, FeedPosition } from "./ports.ts";

const RETRY_MS_MIN = 100;
const RETRY_MS_MAX = 1_000;
/** For how long a write or a consistent read waits until the copy has its index. */
const REACH_MS_MAX = 5_000;

export class Follower {
  readonly catalog: Catalog = new Catalog();
  readonly #link: ClusterLink;
  readonly #pauses: Pauses;
  readonly #logger: Logger;
  readonly #listeners = new Set<(change: CatalogChange) => void>();
  #position: FeedPosition = { cluster: undefined, cursor: FEED_START };
  #origin = "";
  #obstacle: string | undefined = "it has only just started";
  #refusal: string | undefined;
  #latest: Promise<number> | undefined;

  constructor(link: ClusterLink, pauses: Pauses, logger: Logger) {
    this.#link = link;
    this.#pauses = pauses;
    this.#logger = logger;
  }

  /** Changes when the copy is of another cluster, or of a restored one. */
  get origin(): string {
    return this.#origin;
  }

  /** Why the last read has failed, if it has. */
  get obstacle(): string | undefined {
    return this.#obstacle;
  }

  /** N107: why the members refuse this agent's token; undefined once a read succeeds. */
  get refusal(): string | undefined {
    return this.#refusal;
  }

  /** Returns the function that ends it. */
  subscribe(listener: (change: CatalogChange) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Resolves with whether the copy has reached the index in time. */
  async reach(index: number): Promise<boolean> {
    const has = (): boolean => this.catalog.isLoaded && this.catalog.head.index >= index;
    return await this.until(has);
  }

  /** Resolves with whether the copy has met the condition in time. */
  async until(holds: () => boolean): Promise<boolean> {
    if (holds()) return true;
    let end = (): void => {};
    const met = new Promise<void>((resolve) => {
      end = this.subscribe(() => holds() && resolve());
    });
    await this.#pauses.wait(REACH_MS_MAX, met);
    end();
    return holds();
  }

  /** Resolves once the copy has every write that was acknowledged before the call. */
  async catchUp(): Promise<void> {
    // Calls of one turn share a question.
    this.#latest ??= this.#pauses.wait(0).then(() => {
      this.#latest = undefined;
      return this.#link.latestIndex();
    });
    const cause = await this.#latest.then(
      async (index) => ((await this.reach(index)) ? undefined : "its copy is behind"),
      (thrown: unknown) => CaucusError.from(thrown).code,
    );
    if (cause === undefined) return;
    const message = `this node can't catch up with the registry (${cause}); try another node`;
    throw new CaucusError("unavailable", message, { retryAfterSeconds: 1 });
  }

  /** Resolves when the node stops. */
  async run(): Promise<void> {
    for (let retryMs = RETRY_MS_MIN; !this.#pauses.isStopped; ) {
      const change = await this.#read().catch((thrown: unknown) => this.#failed(thrown));
      if (this.#pauses.isStopped) return;
      if (change !== undefined) for (const listener of [...this.#listeners]) listener(change);
      if (this.#obstacle !== undefined) await this.#pauses.backOff(retryMs);
      retryMs = this.#obstacle === undefined ? RETRY_MS_MIN : Math.min(2 * retryMs, RETRY_MS_MAX);
    }
  }

  async #read(): Promise<CatalogChange | undefined> {
    const { cluster, page } = await this.#link.read(this.#position);
    const change = this.catalog.take(page);
    this.#position = { cluster, cursor: page.next };
    this.#obstacle = undefined;
    if (this.#refusal !== undefined)
      this.#logger.info("the members accept this agent's token again");
    this.#refusal = undefined;
    if (page.head !== undefined) this.#origin = `${cluster} ${page.head.baseIndex}`;
    return change;
  }

  /** The copy stays as it is, whatever a member sends. */
  #failed(thrown: unknown): undefined {
    const { message } = CaucusError.from(thrown);
    if (isRefusal(thrown) && this.#refusal === undefined) {
      this.#refusal = `the members refuse the token in --agent-token-file, so this agent's services count as down: ${message}`;
      this.#logger.warn(this.#refusal);
    }
    if (message !== this.#obstacle) {
      const level = thrown instanceof DecodeError ? "warn" : "debug";
      this.#logger[level](`the registry can't be read: ${message}`);
    }
    this.#obstacle = message;
    return undefined;
  }
}
