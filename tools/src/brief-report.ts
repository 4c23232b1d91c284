/** What a person wants to see of thousands of tests: how far they have got, and what has failed. */
import type { TestsStream } from "node:test";
import { inspect } from "node:util";

/** A pipe can't redraw a line, so it gets one for each such share of the files. */
const PIPE_STEPS = 10;
const REDRAW_MS = 200;
const CLEAR_LINE = "\r\x1b[K";

/** Prints failures as they happen, and whatever the tests print themselves, below a line of progress. */
export class BriefReport {
  readonly #output: NodeJS.WriteStream;
  readonly #files: number;
  readonly #beganMs = performance.now();
  #filesDone = 0;
  #ended = 0;
  #failed = 0;
  #drawnMs = 0;

  constructor(output: NodeJS.WriteStream, files: number) {
    this.#output = output;
    this.#files = files;
  }

  /** Resolves when all tests have ended. */
  async follow(events: TestsStream): Promise<void> {
    events.on("test:fail", ({ details: { error }, name, todo }) => {
      if (todo !== undefined || Reflect.get(error, "failureType") === "subtestsFailed") return;
      this.#failed++;
      const cause = error.cause instanceof Object ? inspect(error.cause) : error.message;
      this.#print(`✖ ${name}\n${cause.replace(/^/gm, "  ")}\n\n`);
    });
    events.on("test:stdout", ({ message }) => this.#print(message));
    events.on("test:stderr", ({ message }) => this.#print(message));
    for await (const _ of events);
    this.#output.write(this.#output.isTTY ? CLEAR_LINE : `${this.#progress()}\n`);
  }

  /** The runner holds a file's results back until the files before it have ended, but not this. */
  testEnded(): void {
    this.#ended++;
    if (performance.now() >= this.#drawnMs + REDRAW_MS) this.#print("");
  }

  fileEnded(): void {
    const stepOf = (done: number): number => Math.floor((PIPE_STEPS * done) / this.#files);
    const isNewStep = stepOf(this.#filesDone + 1) > stepOf(this.#filesDone);
    this.#filesDone++;
    // Results still arrive after the last file has ended, so the last line waits for them.
    const hasLine = isNewStep && this.#filesDone < this.#files && !this.#output.isTTY;
    this.#print(hasLine ? `${this.#progress()}\n` : "");
  }

  #print(text: string): void {
    const lines = text === "" || text.endsWith("\n") ? text : `${text}\n`;
    this.#output.write(this.#output.isTTY ? `${CLEAR_LINE}${lines}${this.#progress()}` : lines);
    this.#drawnMs = performance.now();
  }

  #progress(): string {
    const percent = Math.floor((100 * this.#filesDone) / this.#files);
    const seconds = Math.round((performance.now() - this.#beganMs) / 1_000);
    return `${percent} % after ${seconds} s: ${this.#ended} run, ${this.#failed} failed`;
  }
}
