/** Gives pages of a member's state to its own copy, and to those of agents. */
import { CaucusError } from "@caucus/base";
import {
  type FeedCursor,
  type FeedPage,
  readFeedPage,
  readRegistryHead,
  readStateLevel,
  STATE_LEVEL,
} from "@caucus/kv";
import type { RunningNode } from "@caucus/node";

/** Any entry may have changed the rights, and a snapshot everything. One look serves all of this time. */
const LOOK_AFTER_MS = 250;
const WAITING_MAX = 20_000;
const SHARED_PAGES_MAX = 16;

/** Calls `closed` when the reader has gone. */
export type OnClose = (closed: () => void) => void;

export type FeedingNode = Pick<RunningNode, "access" | "registry" | "service" | "slices">;

export class MemberFeed {
  readonly #node: FeedingNode;
  readonly #waiting = new Set<() => void>();
  /** Agents that were up to date all ask for the same pages. */
  readonly #shared = new Map<number, FeedPage | undefined>();
  #timer: NodeJS.Timeout | undefined;
  #mark = "";
  #isTrusted = false;
  #isClosed = false;

  constructor(node: FeedingNode) {
    this.#node = node;
    node.registry.onWritten(() => this.#wakeIfChanged());
    node.registry.onApplied(() => this.#lookSoon());
    this.#lookSoon();
  }

  /** Rises whenever any token, role or user changes. */
  get rightsVersion(): number {
    return this.#node.access.auth.version;
  }

  /** @throws CaucusError `unavailable` unless this node serves a cluster with a registry */
  cluster(): string {
    const { access, service } = this.#node;
    const { cluster } = service;
    if (cluster === undefined || service.isPoisoned || this.#isClosed) {
      throw unavailable("this member serves no cluster");
    }
    const level = readStateLevel(access.view().state);
    if (level >= STATE_LEVEL.registry) return cluster;
    throw unavailable(
      `the cluster is at state level ${level}, and the registry begins at ${STATE_LEVEL.registry}; see caucus cluster upgrade status`,
    );
  }

  /** Waits up to `waitMs` for something new in the registry, or in the rights after `rightsVersion`. */
  async read(cursor: FeedCursor, waitMs: number, rightsVersion?: number): Promise<FeedPage> {
    await this.untilNews(cursor, waitMs, rightsVersion);
    const page = await this.inTurn(() => this.#page(cursor));
    if (page === undefined) throw behindTheCopy();
    return page;
  }

  /** The wait of `read`. */
  async untilNews(
    cursor: FeedCursor,
    waitMs: number,
    rightsVersion?: number,
    onClose?: OnClose,
  ): Promise<void> {
    this.cluster();
    // V13: a state that is still being filled must not look like a registry with few services.
    if (!this.#isTrusted) await this.#node.service.history({ consistency: "local" });
    this.#isTrusted = true;
    const isQuiet =
      cursor.from === undefined &&
      cursor.index >= this.index() &&
      (rightsVersion ?? this.rightsVersion) >= this.rightsVersion;
    if (isQuiet) await this.#wait(waitMs, onClose);
  }

  index(): number {
    this.cluster();
    return readRegistryHead(this.#node.access.view().state).index;
  }

  async latestIndex(): Promise<number> {
    await this.#node.access.catchUp();
    return this.index();
  }

  /** Reads the state within the node's time slices. */
  inTurn<Result>(read: () => Result): Promise<Result> {
    return new Promise((resolve, reject) => {
      this.#node.slices.run("events", () => {
        try {
          this.cluster();
          resolve(read());
        } catch (thrown) {
          reject(thrown);
        }
      });
    });
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    this.#wake();
  }

  #page(cursor: FeedCursor): FeedPage | undefined {
    const read = (): FeedPage | undefined => readFeedPage(this.#node.access.view().state, cursor);
    if (cursor.from !== undefined || cursor.seenIndex > this.index()) return read();
    const known = this.#shared.get(cursor.index);
    if (known?.next.seenIndex === this.index()) return known;
    if (this.#shared.size >= SHARED_PAGES_MAX) this.#shared.clear();
    return this.#shared.set(cursor.index, read()).get(cursor.index);
  }

  #wait(waitMs: number, onClose?: OnClose): Promise<void> {
    if (this.#waiting.size >= WAITING_MAX) {
      throw CaucusError.overloaded(`${WAITING_MAX} nodes wait for news of the registry`);
    }
    return new Promise((resolve) => {
      const end = (): void => {
        clearTimeout(timer);
        this.#waiting.delete(end);
        resolve();
      };
      const timer = setTimeout(end, waitMs);
      this.#waiting.add(end);
      onClose?.(end);
    });
  }

  #lookSoon(): void {
    if (!this.#isClosed) this.#timer ??= setTimeout(() => this.#look(), LOOK_AFTER_MS).unref();
  }

  #look(): void {
    this.#timer = undefined;
    if (this.#node.registry.onApplied === undefined) this.#lookSoon();
    this.#wakeIfChanged();
  }

  #wakeIfChanged(): void {
    const before = this.#mark;
    try {
      this.#mark = `${this.index()} ${this.rightsVersion}`;
    } catch {
      // Those who wait learn the reason when they read.
      this.#mark = "";
    }
    if (this.#mark !== before) this.#wake();
  }

  #wake(): void {
    this.#shared.clear();
    for (const end of this.#waiting) end();
  }
}

export function behindTheCopy(): CaucusError {
  return unavailable("this member is behind the copy that asks");
}

export function unavailable(message: string): CaucusError {
  return new CaucusError("unavailable", message, { retryAfterSeconds: 1 });
}
