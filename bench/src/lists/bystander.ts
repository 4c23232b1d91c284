import { type ChildProcess, fork } from "node:child_process";
import { quiet } from "../product/rounds.ts";
import { portOf, type System } from "../systems/system.ts";

/** The times of the bystander's puts, each in ascending order. A put that has failed has -1. */
export interface BystanderTimes {
  readonly answersMs: number[];
  readonly eventsMs: number[];
}

/** A small client in a process of its own, which watches the keys that it puts. */
export class Bystander implements Disposable {
  readonly #system: System;
  readonly #child: ChildProcess;

  static async start(system: System): Promise<Bystander> {
    const bystander = new Bystander(system);
    await bystander.#report();
    return bystander;
  }

  private constructor(system: System) {
    this.#system = system;
    this.#child = fork(new URL("./bystander-process.ts", import.meta.url), [`${portOf(system)}`]);
  }

  async beside(work: () => Promise<unknown>): Promise<BystanderTimes> {
    await quiet(this.#system);
    this.#child.send("begin");
    const working = work().then(() => this.#child.send("end"));
    return (await Promise.all([this.#report(), working]))[0];
  }

  [Symbol.dispose](): void {
    this.#child.kill();
  }

  #report(): Promise<BystanderTimes> {
    return new Promise((resolve, reject) => {
      const failed = (): void => reject(new Error("the bystander has ended"));
      this.#child.once("exit", failed).once("message", (times: BystanderTimes) => {
        this.#child.off("exit", failed);
        resolve(times);
      });
    });
  }
}

export function p99Of(ascending: readonly number[]): number {
  return ascending[Math.ceil(0.99 * ascending.length) - 1] as number;
}
