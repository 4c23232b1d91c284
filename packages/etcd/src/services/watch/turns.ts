/** Lets one owner at a time do something. Only the next one is woken, because trying costs a read. */
export class Turns<Owner> {
  #holder: Owner | undefined;
  readonly #waiting = new Map<Owner, () => void>();

  /** Whether it is the turn of `owner`. If not, `resume` is called once it is. */
  take(owner: Owner, resume: () => void): boolean {
    this.#holder ??= owner;
    if (this.#holder !== owner) this.#waiting.set(owner, resume);
    return this.#holder === owner;
  }

  leave(owner: Owner): void {
    this.#waiting.delete(owner);
    if (this.#holder !== owner) return;
    const [[next, resume] = []] = this.#waiting;
    this.#holder = next;
    if (next !== undefined) this.#waiting.delete(next);
    resume?.();
  }
}
