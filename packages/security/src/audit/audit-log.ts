/** The audit log of one node. Recording never waits: lines go to the disk in batches. */
import { open } from "node:fs/promises";
import {
  CaucusError,
  type Logger,
  OptionProblems,
  type Partially,
  pickDeclared,
  silentLogger,
} from "@caucus/base";
import { AUDIT_LEVELS, AUDIT_OPTIONS, type AuditLevel, type AuditLimits } from "./audit-config.ts";
import { appendLines, rotateIfDue } from "./audit-file.ts";
import { type AuditHead, type AuditNote, lineAfter, NO_LINES } from "./audit-line.ts";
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
/** Strangers have their own budget, so that a flood of them hides no refusal of somebody known. */
const DENIALS_PER_SECOND = { known: 100, stranger: 10 } as const;

export class AuditLog {
  readonly limits: AuditLimits;
  readonly #options: AuditOptions;
  readonly #logger: Logger;
  readonly #queue: string[] = [];
  readonly #counts = { lines: 0, collapsed: 0, lost: 0, writeFailures: 0, queuedBytes: 0 };
  /** How many events without a line the log has told of. */
  readonly #noted = { collapsed: 0, lost: 0 };
  #denials = { known: 0, stranger: 0 };
  #newest: AuditHead = NO_LINES;
  #durable: AuditHead = NO_LINES;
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
      const problem = CaucusError.from(thrown).message;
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

  /** The last line that this process has brought safely to the disk. */
  get head(): AuditHead {
    return { seq: this.#durable.seq, hash: this.#durable.hash };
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
    if (isDenial && ++this.#denials[caller] > DENIALS_PER_SECOND[caller]) {
      this.#counts.collapsed++;
      return false;
    }
    if (!this.#hasRoom(level === "admin" && !isDenial ? 1 : 0.5)) {
      this.#counts.lost++;
      return false;
    }
    this.#enqueue(event);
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

  #enqueue(fields: object): void {
    const time = new Date().toISOString();
    const line = lineAfter(this.#newest, { time, ...this.#options.writer, ...fields });
    this.#newest = line;
    this.#queue.push(line.text);
    this.#counts.queuedBytes += Buffer.byteLength(line.text);
  }

  #endSecond(): void {
    this.#denials = { known: 0, stranger: 0 };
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
      (thrown: unknown) => this.#conclude(CaucusError.from(thrown).message),
    );
    return this.#writing;
  }

  async #writeBatch(): Promise<void> {
    const { file } = this.#options;
    const through = await rotateIfDue(file, this.#newest.seq - this.#queue.length, this.limits);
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
