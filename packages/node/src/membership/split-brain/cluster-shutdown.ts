/**
 * Ends the service of a node whose cluster was created by mistake, and saves what was written to
 * it.
 */
import { shellWord } from "@caucus/base";
import type { LogIndex } from "@caucus/raft";
import type { OpenedStorage } from "@caucus/storage";
import type { RaftMember } from "../../replica/raft-member.ts";
import type { NodeContext } from "../../runtime/node-context.ts";
import { readIntention, writeIntention, type Yielding } from "../join/intention.ts";
import { stateWithLog, writeLines } from "./kept-writes.ts";

/** Maximum time to apply the log, in ms. After a restart, this includes an election. */
const SETTLE_MS_MAX = 10_000;
const SETTLE_POLL_MS = 20;

export interface ClusterShutdownParts
  extends Pick<NodeContext, "clock" | "identity" | "logger" | "sleep" | "state"> {
  readonly storage: Pick<OpenedStorage, "keepFile" | "logStore">;
  /** Undefined with memory storage. */
  readonly dataDirectory: string | undefined;
  /** Whether the node is stopping or poisoned. */
  readonly isEnding: () => boolean;
}

export class ClusterShutdown {
  readonly #parts: ClusterShutdownParts;
  #yielding: Yielding | undefined;
  #kept = "Its writes are being saved to a file, whose name will appear here";

  constructor(parts: ClusterShutdownParts) {
    this.#parts = parts;
    const intention = readIntention(parts.identity);
    if (intention?.kind === "yields") this.#yielding = intention;
  }

  /** Once this is defined, the node serves nothing, even after a restart. */
  get yielding(): Yielding | undefined {
    return this.#yielding;
  }

  /** What has happened, for clients whose requests are refused. */
  get cause(): string | undefined {
    if (this.#yielding === undefined) return undefined;
    return (
      `cluster ${this.#parts.identity.current.cluster} was created by a node that had lost its disk ` +
      `and belongs to cluster ${this.#yielding.to}: this node no longer serves reads or writes`
    );
  }

  /** What has happened and what to do, for `/readyz` and the log. */
  get advice(): string | undefined {
    const { dataDirectory } = this.#parts;
    if (this.#yielding === undefined) return undefined;
    const { addresses, to } = this.#yielding;
    const join = addresses.length === 0 ? "HOST:PORT of a member" : addresses.join(",");
    const empty =
      dataDirectory === undefined
        ? "start this node again"
        : `stop this node, run "caucus rejoin --discard-data --data-dir ${shellWord(dataDirectory)}" and start it`;
    return `${this.cause}. ${this.#kept}. To return this node to ${to}, ${empty} with --join ${join}`;
  }

  /** From this turn of the event loop on, the node serves nothing. */
  begin(yielding: Yielding): void {
    this.#yielding ??= yielding;
  }

  /** Stops Raft, then saves all writes that this node holds to a file. */
  async finish(raft: RaftMember): Promise<void> {
    const { identity, isEnding, logger } = this.#parts;
    if (this.#yielding === undefined) return;
    if (readIntention(identity)?.kind !== "yields") {
      logger.error(this.cause ?? "", { to: this.#yielding.to });
      await writeIntention(identity, { kind: "yields", ...this.#yielding });
    }
    await this.#settle(raft);
    // An existing file is never overwritten, so don't write an incomplete one. The next start can
    // save everything.
    if (isEnding()) return;
    raft.driver.stop();
    this.#kept = await this.#keep(raft.driver.view().durableIndex);
    logger.error(this.advice ?? "");
  }

  /** Waits until pending writes are answered and, after a restart, until the log is applied. */
  async #settle(raft: RaftMember): Promise<void> {
    const { clock, isEnding, sleep } = this.#parts;
    const { lastIndex } = raft.status();
    const deadlineMs = clock.monotonicMs() + SETTLE_MS_MAX;
    const isSettled = (): boolean => raft.status().appliedIndex >= lastIndex;
    while (!isSettled() && !isEnding() && clock.monotonicMs() < deadlineMs) {
      await sleep(SETTLE_POLL_MS);
    }
  }

  async #keep(lastIndex: LogIndex): Promise<string> {
    const { identity, isEnding, sleep, state, storage } = this.#parts;
    if (storage.keepFile === undefined) {
      return "Its writes are only in memory, and are lost when this node stops";
    }
    const name = `writes-of-cluster-${identity.current.cluster}.jsonl`;
    try {
      const whole = await stateWithLog(state, storage.logStore, lastIndex, async () => {
        await sleep(0);
        if (isEnding()) throw new Error("the node is stopping");
      });
      const path = await storage.keepFile(name, writeLines(whole));
      return `Its writes are saved in ${path}, one line per key`;
    } catch (thrown) {
      const why = thrown instanceof Error ? thrown.message : String(thrown);
      return (
        `Its writes could not be saved to ${name} (${why}): fix this and start the node again, because ` +
        "they exist nowhere else"
      );
    }
  }
}
