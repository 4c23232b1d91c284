/** The outgoing snapshots to followers, and at most one incoming snapshot. */
import { assert, type Logger } from "@caucus/base";
import type { LogIndex, MemberKey } from "../core/identity.ts";
import type { SnapshotReceived } from "../core/message.ts";
import type { Raft } from "../core/raft.ts";
import type { RaftDriverParts } from "./driver-config.ts";
import type { SnapshotHeader, SnapshotInstall, SnapshotReceiver } from "./ports.ts";
import type { MutableCounts } from "./raft-status.ts";

type Parts = Pick<RaftDriverParts, "self" | "cluster" | "stateMachine" | "transport">;

/** What the transfers need of their driver. */
interface Driver {
  readonly counts: MutableCounts;
  readonly logger: Logger;
  isStopped(): boolean;
  isPoisoned(): boolean;
  refused(from: MemberKey, why: string): void;
  schedule(): void;
  /** Runs `work` at the present time. If it throws, the driver is poisoned. */
  step(work: () => void): void;
}

export class SnapshotTransfers {
  readonly #parts: Parts;
  readonly #raft: Raft;
  readonly #driver: Driver;
  readonly #outgoing = new Map<MemberKey, LogIndex>();
  #isReceiving: boolean = false;
  /** A received snapshot that the core has accepted. The next batch installs it. */
  #accepted: SnapshotInstall | undefined;

  constructor(parts: Parts, raft: Raft, driver: Driver) {
    this.#parts = parts;
    this.#raft = raft;
    this.#driver = driver;
  }

  /**
   * The lowest index among the outgoing snapshots. Their receivers will need the log entries after
   * it. Undefined if no snapshot is being sent.
   */
  streamingIndex(): LogIndex | undefined {
    return this.#outgoing.size === 0 ? undefined : Math.min(...this.#outgoing.values());
  }

  get isReceiving(): boolean {
    return this.#isReceiving;
  }

  send(to: MemberKey): void {
    const { self, cluster, stateMachine, transport } = this.#parts;
    const { counts, isPoisoned, isStopped, logger, schedule } = this.#driver;
    const source = stateMachine.openSnapshot();
    const { index } = source.meta;
    const { term, compactedIndex } = this.#raft.view();
    assert(index >= compactedIndex, "R7: a snapshot must reach the compacted index");
    logger.info("sending a snapshot", { to, index });
    this.#outgoing.set(to, index);
    transport.sendSnapshot(
      { cluster, from: self, to, term, meta: source.meta },
      {
        meta: source.meta,
        // The data of a poisoned node may be wrong, and its receiver refuses a snapshot that ends early.
        next: () => (isPoisoned() ? undefined : source.next()),
        close: () => source.close(),
      },
      (outcome) => {
        this.#outgoing.delete(to);
        if (isStopped()) return;
        const delivered = outcome === "delivered";
        logger.info("finished sending a snapshot", { to, delivered });
        if (delivered) counts.snapshotsSent += 1;
        this.#raft.snapshotSent(to, delivered ? index : undefined);
        schedule();
      },
    );
  }

  /** Opens a receiver, unless the snapshot is not wanted or another one is being received. */
  receive(header: SnapshotHeader): SnapshotReceiver | undefined {
    if (!this.#isWanted(header) || this.#isReceiving) return undefined;
    const receiver = this.#parts.stateMachine.receiveSnapshot(header.meta);
    this.#isReceiving = true;
    return {
      write: (chunk, done) => receiver.write(chunk, done),
      finish: (done) =>
        receiver.finish((result) => {
          if (result instanceof Error) this.#isReceiving = false;
          done(result);
        }),
      abort: () => {
        this.#isReceiving = false;
        receiver.abort();
      },
    };
  }

  /** Keeps a received snapshot until the next batch installs it, if the core accepts it. */
  received(header: SnapshotHeader, install: SnapshotInstall): void {
    if (!this.#raft.snapshotReceived(announced(header))) {
      this.refuse(install);
      return;
    }
    this.#accepted?.discard();
    this.#accepted = install;
  }

  /** Discards a received snapshot that the core does not need. */
  refuse(install: SnapshotInstall): void {
    this.#isReceiving = false;
    install.discard();
  }

  takeAccepted(): SnapshotInstall | undefined {
    const accepted = this.#accepted;
    this.#accepted = undefined;
    return accepted;
  }

  installed(): void {
    this.#isReceiving = false;
    this.#driver.counts.snapshotsInstalled += 1;
  }

  #isWanted(header: SnapshotHeader): boolean {
    const { self, cluster } = this.#parts;
    const { commitIndex, leader, term } = this.#raft.view();
    if (this.#driver.isStopped() || header.cluster !== cluster || header.to !== self) return false;
    if (header.term < term) return false;
    const objection = this.#raft.objectionTo(announced(header));
    if (objection !== undefined) {
      this.#driver.refused(header.from, objection);
      return false;
    }
    if (header.meta.index <= commitIndex) {
      // Without this answer, the leader would keep offering the snapshot.
      this.#driver.step(() => {
        const isWanted = this.#raft.snapshotReceived(announced(header));
        assert(!isWanted, "R7: a snapshot of committed entries must not be installed");
        this.#driver.schedule();
      });
      return false;
    }
    // R32: accept a snapshot only from the leader that this node follows. A new leader, which this
    // node does not follow yet, offers the snapshot again once this node has replied to it.
    return leader === header.from && header.term === term;
  }
}

function announced({ from, meta, term, to }: SnapshotHeader): SnapshotReceived {
  return { kind: "snapshot", from, to, term, meta };
}
