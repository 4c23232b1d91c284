import { setTimeout as sleep } from "node:timers/promises";
import { type FeedCursor, mustLoad, readRegistryHead, STATE_LEVEL, undatedRows } from "@caucus/kv";
import { LoadSlots } from "./load-slots.ts";
import {
  behindTheCopy,
  type FeedingNode,
  type MemberFeed,
  type OnClose,
  unavailable,
} from "./member-feed.ts";
import { packRows } from "./packed-pages.ts";
import { SharedFeed, type SharedPage } from "./shared-feed.ts";

/** After news, further news gathers for so long for each agent that waits, up to the maximum. */
const GATHER_MS_PER_AGENT = 0.5;
const GATHER_MS_MAX = 1_000;
/** Sending a page, and taking the agent's next call, cost about as much as an answer of this size. */
const CALL_BYTES: number = 16 * 1_024;
/** All agents together take their turns like one client. */
const FLEET = { client: "fleet", connection: {} } as const;

export interface FleetRead {
  readonly connection: object;
  readonly cursor: FeedCursor;
  readonly readsDates: boolean;
  readonly rightsVersion: number;
  readonly waitMs: number;
  readonly onClose: OnClose;
}

/** The feed of agents that don't gossip. They share its pages, and get news in rounds. */
export class FleetFeed {
  readonly #node: FeedingNode;
  readonly #feed: MemberFeed;
  readonly #loads = new LoadSlots();
  #shared = newFeeds();
  #cluster = "";
  #openReads = 0;
  /** What the last round has told. */
  #told = { index: 0, rightsVersion: 0 };
  #gathering: Promise<void> | undefined;

  constructor(node: FeedingNode, feed: MemberFeed) {
    this.#node = node;
    this.#feed = feed;
  }

  /** @throws CaucusError `unavailable` or `overloaded` */
  async read({
    connection,
    cursor,
    onClose,
    readsDates,
    rightsVersion,
    waitMs,
  }: FleetRead): Promise<SharedPage> {
    const { access, slices } = this.#node;
    this.#feed.cluster();
    if (access.level < STATE_LEVEL.fleets)
      throw unavailable(
        `the cluster is at state level ${access.level}, and agents without gossip need ${STATE_LEVEL.fleets}; see caucus cluster upgrade status`,
      );
    const isNew = mustLoad(cursor, readRegistryHead(access.view().state));
    // With an empty page, the agent asks again.
    if (isNew && !(await this.#loads.take(connection, waitMs, onClose)))
      return { isFirst: false, chunks: [], next: cursor, head: undefined };
    this.#openReads++;
    try {
      await this.#feed.untilNews(cursor, waitMs, rightsVersion, onClose);
      const isLevel = cursor.from === undefined && cursor.index >= this.#told.index;
      if (isLevel) await this.#gathering;
      const page = await slices.callFor(FLEET, "long", () => this.#page(cursor, readsDates));
      if (page.next.from === undefined) this.#loads.release(connection);
      else this.#loads.keep(connection);
      return page;
    } finally {
      this.#openReads--;
    }
  }

  #page(cursor: FeedCursor, readsDates: boolean): SharedPage {
    const { access, slices } = this.#node;
    const cluster = this.#feed.cluster();
    if (cluster !== this.#cluster) {
      this.#shared = newFeeds();
      this.#told.index = 0;
    }
    this.#cluster = cluster;
    const page = this.#shared[readsDates ? "dated" : "undated"].read(access.view().state, cursor);
    if (page === undefined) throw behindTheCopy();
    slices.owe(page.chunks.reduce((sum, { length }) => sum + length, CALL_BYTES));
    if (page.head !== undefined) this.#noteRound(page.head.index, this.#feed.rightsVersion);
    return page;
  }

  #noteRound(index: number, rightsVersion: number): void {
    if (index <= this.#told.index && rightsVersion === this.#told.rightsVersion) return;
    this.#told = { index, rightsVersion };
    const gatherMs = Math.min(GATHER_MS_PER_AGENT * this.#openReads, GATHER_MS_MAX);
    this.#gathering = sleep(gatherMs, undefined, { ref: false });
  }
}

/** V35: agents that can't read the dates of checks share chunks of their own, which cost nothing until one asks. */
function newFeeds(): Readonly<Record<"dated" | "undated", SharedFeed>> {
  return {
    dated: new SharedFeed(packRows),
    undated: new SharedFeed((rows) => packRows(undatedRows(rows))),
  };
}
