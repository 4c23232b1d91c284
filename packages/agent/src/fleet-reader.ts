import { setTimeout as sleep } from "node:timers/promises";
import {
  decodeSharedPage,
  FEED_CURSOR,
  type FeedPosition,
  type SharedPage,
} from "@caucus/registry";
import type { Agent } from "./agent.ts";
import { CLUSTER_HEADER } from "./members/forwarded-headers.ts";
import { FLEET_FEED } from "./members/relay-messages.ts";

/** After a failure, an agent waits for a random time of up to so long for each node and each failure. */
const JITTER = { msPerNode: 1, msPerFailure: 200, msMax: 5_000 } as const;

export interface FleetAnswer {
  readonly cluster: string;
  readonly rightsVersion: number;
  readonly page: SharedPage;
}

/** Reads the feed for an agent that doesn't gossip. */
export class FleetReader {
  readonly #agent: Agent;
  #failures = 0;
  #nodes = 0;

  constructor(agent: Agent) {
    this.#agent = agent;
  }

  async read(
    { cluster = "", cursor }: FeedPosition,
    rightsVersion: number,
    bearer: string | undefined,
  ): Promise<FleetAnswer> {
    // When a member fails, all of its agents would otherwise connect to the others at once.
    const jitterMs = JITTER.msPerNode * this.#nodes + JITTER.msPerFailure * this.#failures;
    if (this.#failures++ > 0)
      await sleep(Math.random() * Math.min(jitterMs, JITTER.msMax), undefined, { ref: false });
    const from = Buffer.from(FEED_CURSOR.encode(cursor)).toString("base64url");
    // Agents that got their last page together must not all ask again together.
    const waitMs = Math.floor((FLEET_FEED.waitMsMax * (1 + Math.random())) / 2);
    const path = `${FLEET_FEED.path}?cluster=${cluster}&cursor=${from}&rights_version=${rightsVersion}&wait=${waitMs}ms`;
    const { bytes, headers } = await this.#agent.calls.exchange({ kind: "feed", path, bearer });
    const [page, told] = [decodeSharedPage(bytes), String(headers[CLUSTER_HEADER])];
    this.#agent.pool.learn(told, String(headers[FLEET_FEED.membersHeader]));
    this.#failures = 0;
    this.#nodes = page.head?.nodes ?? this.#nodes;
    return { cluster: told, page, rightsVersion: Number(headers[FLEET_FEED.rightsHeader]) };
  }
}
