import { CaucusError, type Logger } from "@caucus/base";
import type { KeptHead } from "./audit-line.ts";
import type { AuditLog } from "./audit-log.ts";

/** Where a member keeps its head, out of reach of whoever can change its files. Both calls time out. */
export interface HeadStore {
  /** Linearizable. */
  read(): Promise<KeptHead | undefined>;
  write(head: KeptHead): Promise<unknown>;
}

const RETRY_MS = 1_000;

/** Stores the head of a log soon after the start and after pruning, and else every `auditHeadMs`. */
export class HeadKeeper {
  readonly #log: AuditLog;
  readonly #store: HeadStore;
  readonly #logger: Logger;
  readonly #timer: NodeJS.Timeout;
  #isAnchored = false;
  #storedSeq = 0;
  #prunedThrough = 0;
  #dueMs = 0;
  #storing: Promise<void> | undefined;

  constructor(log: AuditLog, store: HeadStore, logger: Logger) {
    this.#log = log;
    this.#store = store;
    this.#logger = logger;
    const look = (): unknown =>
      (performance.now() >= this.#dueMs || log.head.prunedThrough > this.#prunedThrough) &&
      this.#storeOnce("debug");
    this.#timer = setInterval(look, Math.min(RETRY_MS, log.limits.auditHeadMs)).unref();
  }

  /** Stores the head a last time. Never rejects. */
  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await this.#storing;
    await this.#storeOnce("warn");
  }

  /** A node without a leader says so already, so only the last failure is worth a warning. */
  #storeOnce(level: "debug" | "warn"): Promise<void> {
    this.#storing ??= this.#storeHead()
      .catch((thrown: unknown) => {
        const reason = CaucusError.from(thrown).message;
        this.#logger[level]("the head of the audit log was not stored in the cluster", { reason });
      })
      .finally(() => {
        this.#storing = undefined;
      });
    return this.#storing;
  }

  async #storeHead(): Promise<void> {
    if (!this.#isAnchored) {
      // The file may have been rewritten while the node was off. The old head is the only proof of
      // that, so it goes into the chain before it is replaced.
      const head = await this.#store.read();
      if (head !== undefined) {
        const { prunedThrough, ...line } = head;
        this.#prunedThrough = prunedThrough;
        this.#log.note({ action: "audit.anchor", head: line });
      }
      this.#isAnchored = true;
    }
    if (!(await this.#log.flush()) && this.#storedSeq === 0) return;
    const { head } = this.#log;
    if (head.seq === this.#storedSeq) return;
    const prunedThrough = Math.max(head.prunedThrough, this.#prunedThrough);
    await this.#store.write({ ...head, prunedThrough });
    this.#prunedThrough = prunedThrough;
    this.#storedSeq = head.seq;
    this.#dueMs = performance.now() + this.#log.limits.auditHeadMs;
  }
}
