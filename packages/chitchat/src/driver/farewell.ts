import { formatSocketAddress, type SocketAddress } from "../core/socket-address.ts";
import type { Farewells } from "../core/target-selection.ts";
import type { GossipTimers } from "./ports.ts";

const TRIES_MAX = 5;
/** How long each try waits for replies, in ms. */
const TRY_MS = 100;

/**
 * G32: tells peers that this node is leaving, until they show that they know. A datagram can be lost,
 * or dropped by a busy peer, and nobody could make up for it once this node is gone.
 */
export class Farewell {
  /** Resolves when the peers that are expected to reply know, or after the last try. */
  readonly done: Promise<void>;
  readonly #targets: ReadonlySet<string>;
  readonly #awaited: Map<string, SocketAddress>;
  /** A peer with several addresses may reply from another one than it was told at. */
  readonly #elsewhere = new Set<string>();
  #cancelTry: () => void = () => {};
  #resolve: () => void = () => {};

  constructor(
    { answersDue, targets }: Farewells,
    timers: GossipTimers,
    tell: (target: SocketAddress) => void,
  ) {
    this.#targets = new Set(targets.map(formatSocketAddress));
    this.#awaited = new Map(
      targets.slice(0, answersDue).map((target) => [formatSocketAddress(target), target]),
    );
    this.done = new Promise((resolve) => {
      this.#resolve = resolve;
    });
    const attempt = (told: Iterable<SocketAddress>, tries: number): void => {
      for (const target of told) tell(target);
      this.#cancelTry = timers.startTimer(TRY_MS, () =>
        tries < TRIES_MAX ? attempt(this.#awaited.values(), tries + 1) : this.#resolve(),
      );
    };
    attempt(targets, 1);
    this.#endIfKnown();
  }

  /** Call this when a reply from this address shows that its sender knows. */
  confirm(from: SocketAddress): void {
    const key = formatSocketAddress(from);
    if (this.#targets.has(key)) this.#awaited.delete(key);
    else if (this.#elsewhere.size < this.#awaited.size) this.#elsewhere.add(key);
    this.#endIfKnown();
  }

  #endIfKnown(): void {
    if (this.#awaited.size > this.#elsewhere.size) return;
    this.#cancelTry();
    this.#resolve();
  }
}
