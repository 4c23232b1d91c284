import { clock } from "./clock.ts";

/** For so long, a leader whose own address was silent is not asked there. */
const DOUBTED_MS = 30_000;

/** The nodes that a client knows. All its calls go to the same one, until that fails one of them. */
export class Endpoints {
  readonly #configured: readonly string[];
  /** The configured endpoints, followed by the leader that a node has named. */
  #all: readonly string[];
  #preferred = 0;
  #doubted: { readonly leader: string; readonly untilMs: number } | undefined;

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

  /** A named leader may be out of reach, as behind a load balancer. The configured endpoints always stay. */
  doubt(leader: string): void {
    if (this.#configured.includes(leader) || !this.#all.includes(leader)) return;
    this.#doubted = { leader, untilMs: clock.monotonicMs() + DOUBTED_MS };
    this.#all = this.#configured;
    this.#preferred %= this.#all.length;
  }

  prefer(leader: string): void {
    if (leader === this.#doubted?.leader && clock.monotonicMs() < this.#doubted.untilMs) return;
    this.#all = [...new Set([...this.#configured, leader])];
    this.#preferred = this.#all.indexOf(leader);
  }
}
