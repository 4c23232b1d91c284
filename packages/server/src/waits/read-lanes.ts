import { CaucusError } from "@caucus/base";
import { OneAtATime } from "@caucus/node";
import type { OpenAnswer } from "../http/exchange.ts";

/** Well below the length at which the queue of long work refuses what has waited (N66). */
const LANES = 32;

/**
 * H183: blocking queries that share no answer wait here for their reads, because the queue of long
 * work would refuse a crowd of them. The limits on connections and relayed waits bound their number.
 */
export class ReadLanes {
  readonly #lanes: readonly OneAtATime[] = Array.from({ length: LANES }, () => new OneAtATime());

  run<Result>(answer: OpenAnswer, read: () => Promise<Result>): Promise<Result> {
    const shortest = this.#lanes.reduce((best, lane) => (lane.size < best.size ? lane : best));
    return shortest.run(() => {
      if (answer.destroyed) throw new CaucusError("aborted", "the client has gone");
      return read();
    });
  }
}
