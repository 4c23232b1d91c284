import { MessageChannel, type MessagePort, Worker } from "node:worker_threads";
import { CaucusError, READER_YOUNG_GENERATION_MB } from "@caucus/base";
import { scriptOf, threadFlags } from "../scripts.ts";
import { failureText } from "../storage-failure.ts";
import type { StepReply } from "./reader-jobs.ts";
import type { ReaderRequest, ReaderStart, WriteNotice } from "./reader-protocol.ts";

/** The thread has its next step at hand while the main thread is busy, and few results wait in memory. */
const STEPS_SENT_MAX = 3;

interface Step {
  /** Called when the step is sent. It throws if the step is no longer wanted. */
  readonly request: () => ReaderRequest;
  readonly resolve: (reply: StepReply) => void;
  readonly reject: (error: unknown) => void;
}

/** One reader thread, as the main thread sees it. Each job has at most one step in its queue. */
export class Reader {
  /** Resolves with false if the thread has ended first. */
  readonly started: Promise<boolean>;
  /** Resolves with the cause if the thread has ended without being closed. */
  readonly ended: Promise<string | undefined>;
  isReady = false;
  openJobs = 0;
  usedMs: number = performance.now();
  readonly #thread: Worker;
  readonly #notices: MessagePort;
  readonly #queue: Step[] = [];
  readonly #sent: Step[] = [];
  #refusal: CaucusError | undefined;

  constructor(start: Omit<ReaderStart, "notices">) {
    const { port1, port2: notices } = new MessageChannel();
    this.#notices = port1;
    this.#thread = new Worker(scriptOf("readers/reader-thread"), {
      workerData: { ...start, notices },
      transferList: [notices],
      resourceLimits: { maxYoungGenerationSizeMb: READER_YOUNG_GENERATION_MB },
      ...threadFlags(),
    });
    let cause = "it has exited";
    this.#thread.on("error", (error) => {
      cause = failureText(error);
    });
    this.ended = new Promise((resolve) => {
      this.#thread.once("exit", () => {
        resolve(this.#refusal === undefined ? cause : undefined);
        this.#refuse(`a reader thread has failed: ${cause}`);
      });
    });
    this.started = new Promise((resolve) => {
      void this.ended.then(() => resolve(false));
      this.#thread.on("message", (reply: StepReply | "ready") => {
        this.isReady = this.#refusal === undefined;
        if (reply === "ready") resolve(this.isReady);
        else this.#sent.shift()?.resolve(reply);
        this.#send();
      });
    });
  }

  get steps(): number {
    return this.#queue.length + this.#sent.length;
  }

  notify(notice: WriteNotice): void {
    this.#notices.postMessage(notice);
  }

  step(request: Step["request"]): Promise<StepReply> {
    return new Promise((resolve, reject) => {
      if (this.#refusal !== undefined) throw this.#refusal;
      this.#queue.push({ request, resolve, reject });
      this.#send();
    });
  }

  endJob(job: number): void {
    if (this.isReady) this.#thread.postMessage({ kind: "end", job });
  }

  close(): void {
    if (this.#refusal === undefined) this.#thread.postMessage({ kind: "close" });
    this.#refuse("the storage of this node is closing");
  }

  #send(): void {
    this.usedMs = performance.now();
    while (this.#sent.length < STEPS_SENT_MAX && this.#queue.length > 0) {
      const step = this.#queue.shift() as Step;
      try {
        this.#thread.postMessage(step.request());
        this.#sent.push(step);
      } catch (thrown) {
        step.reject(thrown);
      }
    }
  }

  #refuse(why: string): void {
    this.isReady = false;
    this.#refusal ??= new CaucusError("unavailable", why, { retryAfterSeconds: 1 });
    for (const { reject } of [...this.#sent.splice(0), ...this.#queue.splice(0)])
      reject(this.#refusal);
  }
}
