/** Runs asynchronous jobs one after the other, in order. Whoever adds them limits their number. */
export class OneAtATime {
  #last: Promise<unknown> = Promise.resolve();
  #size = 0;

  /** The job that runs, and those that wait. */
  get size(): number {
    return this.#size;
  }

  /** `job` never begins within this call. Its failure concerns no other job. */
  run<T>(job: () => Promise<T>): Promise<T> {
    const ended = (): void => void this.#size--;
    this.#size++;
    const result = this.#last.then(job);
    this.#last = result.then(ended, ended);
    return result;
  }
}
