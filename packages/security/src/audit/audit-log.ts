/** The audit log of one node. Recording never waits: lines go to the disk in batches. */
import { open } from "node:fs/promises";
import {
  CaucusError,
  type Logger,
  OptionProblems,
  type Partially,
  pickDeclared,
  silentLogger,
  TokenBucket,
} from "@caucus/base";
import { withDenial } from "@caucus/base/denied-access";
import { AUDIT_LEVELS, AUDIT_OPTIONS, type AuditLevel, type AuditLimits } from "./audit-config.ts";
import { appendLines, rotateIfDue } from "./audit-file.ts";
import {
  type AuditHead,
  type AuditNote,
  type KeptHead,
  lineAfter,
  NO_LINES,
} from "./audit-line.ts";
import { lastAuditLine } from "./read-audit.ts";

export interface AuditOptions extends Partially<AuditLimits> {
  /** In a directory that exists. */
  readonly file: string;
  /** Default `admin`. */
  readonly level?: AuditLevel;
  /** Who writes: fields of every line. */
  readonly writer?: object;
  /** The head that the cluster has for this member, as far as is known at the start. */
  readonly head?: AuditHead | undefined;
  readonly logger?: Logger;
}

/** Written as it is. The caller bounds its size, and leaves out values and credentials. */
export interface AuditEvent {
  readonly action: string;
  readonly outcome: "attempted" | "allowed" | "denied" | "failed";
  /** Undefined if the caller has proved no identity. */
  readonly principal?: object | undefined;
  readonly [detail: string]: unknown;
}

export interface AuditCounts {
  readonly lines: number;
  readonly collapsed: number;
  readonly lost: number;
  readonly writeFailures: number;
  readonly queuedBytes: number;
}

const BATCH_MS = 100;
/** A disk that takes longer counts as failing. */
const FLUSH_MS_MAX = 2_000;
/**
 * Bytes for refusals, so that nobody without rights can push old lines out of the log in less than a
 * week. Strangers have their own, so that a flood of them hides no refusal of somebody known.
 */
const DENIAL_BYTES = { perSecond: 1_024, burst: 256 * 1_024 } as const;

export class AuditLog {
  readonly limits: AuditLimits;
  readonly #options: AuditOptions;
  readonly #logger: Logger;
  readonly #queue: string[] = [];
  readonly #counts = { lines: 0, collapsed: 0, lost: 0, writeFailures: 0, queuedBytes: 0 };
  /** How many events without a line the log has told of. */
  readonly #noted = { collapsed: 0, lost: 0 };
  readonly #denials = {
    known: new TokenBucket(DENIAL_BYTES, () => performance.now()),
    stranger: new TokenBucket(DENIAL_BYTES, () => performance.now()),
  };
  #newest: AuditHead = NO_LINES;
  #durable: AuditHead = NO_LINES;
  #prunedThrough = 0;
  #problem: string | undefined;
  #writing: Promise<void> | undefined;
  #timers: readonly NodeJS.Timeout[] = [];

  /** @throws CaucusError `invalid_argument` for bad options, or a file that can't be opened */
  static async open(options: AuditOptions): Promise<AuditLog> {
    const { file, head = NO_LINES } = options;
    const log = new AuditLog(options);
    try {
      const last = (await lastAuditLine(file)) ?? NO_LINES;
      // If lines were cut off meanwhile, their numbers are not used again, so the gap stays.
      log.#newest = last.seq > head.seq ? last : head;
      await (await open(file, "a+", 0o600)).close();
    } catch (thrown) {
      const problem = withDenial(CaucusError.from(thrown).message, thrown);
      throw new CaucusError("invalid_argument", `can't use the audit log ${file}: ${problem}`);
    }
    log.note({ action: "audit.start" });
    await log.flush();
    log.#timers = [
      setInterval(() => log.#write(), BATCH_MS).unref(),
      setInterval(() => log.#endSecond(), 1_000).unref(),
    ];
    return log;
  }

  private constructor(options: AuditOptions) {
    const problems = new OptionProblems();
    this.limits = problems.numbers(AUDIT_OPTIONS, pickDeclared(AUDIT_OPTIONS, options));
    problems.refuse();
    this.#options = options;
    this.#logger = options.logger ?? silentLogger;
  }

  /** The last line that this process has brought safely to the disk, and the last that it has deleted. */
  get head(): KeptHead {
    return { seq: this.#durable.seq, hash: this.#durable.hash, prunedThrough: this.#prunedThrough };
  }

  get counts(): AuditCounts {
    return this.#counts;
  }

  /** Says why the last write has failed, if it has. */
  warnings(): readonly string[] {
    return this.#problem === undefined ? [] : [`the audit log can't be written: ${this.#problem}`];
  }

  /** Whether permitted requests of this level are to be recorded. Refusals always are. */
  wants(level: AuditLevel): boolean {
    return AUDIT_LEVELS.indexOf(level) <= AUDIT_LEVELS.indexOf(this.#options.level ?? "admin");
  }

  /** False if the event gets no line. Half of the queue is kept for administration. */
  record(level: AuditLevel, event: AuditEvent): boolean {
    const isDenial = event.outcome === "denied";
    const caller = event.principal === undefined ? "stranger" : "known";
    if (isDenial && !this.#denials[caller].spend(0)) {
      this.#counts.collapsed++;
      return false;
    }
    if (!this.#hasRoom(level === "admin" && !isDenial ? 1 : 0.5)) {
      this.#counts.lost++;
      return false;
    }
    const bytes = this.#enqueue(event);
    if (isDenial) this.#denials[caller].spend(bytes);
    return true;
  }

  /** Notes are rare, and never dropped. */
  note(note: AuditNote): void {
    this.#enqueue(note);
  }

  /** Whether everything recorded so far has reached the disk. Waits for two seconds at most. */
  flush(): Promise<boolean> {
    const { seq } = this.#newest;
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, FLUSH_MS_MAX, false);
      void Promise.resolve(this.#writing).then(async () => {
        await this.#write();
        clearTimeout(timer);
        resolve(this.#durable.seq >= seq);
      });
    });
  }

  /** Never rejects. */
  async close(): Promise<void> {
    for (const timer of this.#timers) clearInterval(timer);
    if (await this.flush()) this.#endSecond();
    this.note({ action: "audit.stop" });
    if (await this.flush()) return;
    this.#logger.error("the last lines of the audit log are lost", { lines: this.#queue.length });
  }

  #hasRoom(share: number): boolean {
    return this.#counts.queuedBytes < this.limits.auditQueueBytesMax * share;
  }

  #enqueue(fields: object): number {
    const time = new Date().toISOString();
    const line = lineAfter(this.#newest, { time, ...this.#options.writer, ...fields });
    this.#newest = line;
    this.#queue.push(line.text);
    const bytes = Buffer.byteLength(line.text);
    this.#counts.queuedBytes += bytes;
    return bytes;
  }

  #endSecond(): void {
    if (this.#problem !== undefined || !this.#hasRoom(1)) return;
    for (const what of ["collapsed", "lost"] as const) {
      const count = this.#counts[what] - this.#noted[what];
      if (count > 0) this.note({ action: `audit.${what}`, count });
      this.#noted[what] += count;
    }
  }

  /** One batch at a time, so that a disk that hangs holds one thread and no more. */
  #write(): Promise<void> | undefined {
    if (this.#durable === this.#newest) return undefined;
    this.#writing ??= this.#writeBatch().then(
      () => this.#conclude(undefined),
      (thrown: unknown) => this.#conclude(withDenial(CaucusError.from(thrown).message, thrown)),
    );
    return this.#writing;
  }

  async #writeBatch(): Promise<void> {
    const { file } = this.#options;
    const through = await rotateIfDue(file, this.#newest.seq - this.#queue.length, this.limits);
    this.#prunedThrough = through ?? this.#prunedThrough;
    if (through !== undefined) this.note({ action: "audit.prune", through });
    // One line shows whether a failing disk works again, at less cost than a full queue.
    if (this.#problem !== undefined) await this.#append(1);
    const last = this.#newest;
    await this.#append(this.#queue.length);
    this.#durable = last;
  }

  #append(lines: number): Promise<void> {
    return appendLines(this.#options.file, this.#queue.slice(0, lines), (count) => {
      this.#counts.lines += count;
      for (const text of this.#queue.splice(0, count)) {
        this.#counts.queuedBytes -= Buffer.byteLength(text);
      }
    });
  }

  #conclude(problem: string | undefined): void {
    const { file } = this.#options;
    if (problem !== undefined) this.#counts.writeFailures++;
    if (problem !== this.#problem) {
      if (problem === undefined) this.#logger.info("the audit log is written again", { file });
      else this.#logger.error("the audit log can't be written", { file, problem });
    }
    this.#problem = problem;
    this.#writing = undefined;
  }
}
