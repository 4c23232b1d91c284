import type { Scheduler } from "@caucus/base";
import { OneAtATime } from "@caucus/node";

/**
 * H30: shares an answer that is slow to build and the same for all clients. Only one answer is
 * built at a time. It serves all requests that arrived before the work on it began. So these
 * answers cost a bounded share of the node's time, and no client gets a state older than its
 * request. Answers are sent in time slices: otherwise a single event-loop turn would serve all
 * waiting clients.
 */
export class SharedAnswer<T extends string | Buffer> {
  readonly #slices: Scheduler;
  readonly #make: () => Promise<T>;
  readonly #builds = new OneAtATime();
  #next: Promise<T> | undefined;

  constructor(slices: Scheduler, make: () => Promise<T>) {
    this.#slices = slices;
    this.#make = make;
  }

  async get(): Promise<T> {
    const answer = await this.#join();
    await this.#slices.call("long", () => this.#slices.owe(answer.length));
    return answer;
  }

  #join(): Promise<T> {
    this.#next ??= this.#builds.run(() => {
      this.#next = undefined;
      return this.#make();
    });
    return this.#next;
  }
}
