/** The operator's side of `caucus import --follow`: what it shows, and the word that ends it. */

import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { type CommandContext, keysText, type ProgressBar } from "@caucus/cli-base";
import type { FollowOptions, FollowState } from "@caucus/node";

const WORD = "finish";
/** Node.js keeps SIGUSR1 for its debugger. */
const SIGNAL = "SIGUSR2";
/** How often the state is a line of its own, where there is no terminal. */
const LINE_EVERY_MS = 10_000;

export class Following implements Omit<FollowOptions, "signal">, Disposable {
  readonly #context: CommandContext;
  readonly #bar: ProgressBar;
  readonly #input: ReturnType<CommandContext["stdin"]>;
  #hasWord = false;
  #isReady = false;
  #lineMs = performance.now();

  constructor(context: CommandContext, bar: ProgressBar) {
    this.#context = context;
    this.#bar = bar;
    this.#input = context.stdin();
    process.on(SIGNAL, this.#hear);
    // The end of the input says nothing: a service has none.
    this.#read().catch(() => {});
  }

  readonly takeWord = (): boolean => {
    const hasWord = this.#hasWord;
    this.#hasWord = false;
    return hasWord;
  };

  readonly onState = (state: FollowState): void => {
    const how = `type "${WORD}" here, or run: kill -USR2 ${process.pid}`;
    if (state.kind === "written") {
      const keys = state.keys.join(", ");
      this.#say(
        `etcd is still written to: ${keys}. The copy has those writes, and goes on following.`,
      );
      this.#say(`Stop the writers, and then again ${how}`);
      return;
    }
    const behind = `${state.behind} revisions behind`;
    if (state.kind === "copying") {
      this.#show(state.keys, state.total, `copied ${keysText(state.keys)}, ${behind}`);
      return;
    }
    if (!this.#isReady)
      this.#say(`The copy is complete, and follows etcd. Stop its writers, and then ${how}`);
    this.#isReady = true;
    this.#show(0, undefined, `at revision ${state.revision}, ${behind} `);
  };

  [Symbol.dispose](): void {
    process.off(SIGNAL, this.#hear);
    // An open input would keep the process alive.
    if (this.#input instanceof Readable) this.#input.destroy();
  }

  readonly #hear = (): void => {
    this.#hasWord = true;
  };

  async #read(): Promise<void> {
    for await (const line of createInterface({ input: Readable.from(this.#input) })) {
      if (line.trim().toLowerCase() === WORD) this.#hear();
      else if (line.trim() !== "")
        this.#say(`Type "${WORD}" once the writers have stopped, or Ctrl+C to give up.`);
    }
  }

  #show(done: number, total: number | undefined, text: string): void {
    this.#bar.update(done, total, text);
    if (this.#context.stderr.isTTY === true || performance.now() - this.#lineMs < LINE_EVERY_MS)
      return;
    this.#lineMs = performance.now();
    this.#say(text.trim());
  }

  #say(line: string): void {
    this.#bar.end();
    this.#context.stderr.write(`${line}\n`);
  }
}
