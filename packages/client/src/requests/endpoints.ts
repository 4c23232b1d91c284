/** The nodes that a client knows. All its calls go to the same one, until that fails one of them. */
export class Endpoints {
  readonly #configured: readonly string[];
  /** The configured endpoints, followed by the leader that a node has named. */
  #all: readonly string[];
  #preferred = 0;

  constructor(configured: readonly string[]) {
    this.#configured = configured;
    this.#all = configured;
  }

  get preferred(): string {
    return this.#all[this.#preferred] as string;
  }

  /** In the order in which to try them. */
  without(tried: ReadonlySet<string>): readonly string[] {
    const inTurn = [...this.#all.slice(this.#preferred), ...this.#all.slice(0, this.#preferred)];
    return inTurn.filter((endpoint) => !tried.has(endpoint));
  }

  /** Many calls fail together when a node dies. Only the first one moves on. */
  avoid(endpoint: string): void {
    if (endpoint === this.preferred) this.#preferred = (this.#preferred + 1) % this.#all.length;
  }

  prefer(leader: string): void {
    this.#all = [...new Set([...this.#configured, leader])];
    this.#preferred = this.#all.indexOf(leader);
  }
}
