/** Runs all checkers on one gossip simulation and remembers the first violation. */
import type { MembershipEvent, SocketAddress } from "@caucus/chitchat";
import type { Counters } from "../../kernel/counters.ts";
import type { Report, Violation } from "../../kernel/violation.ts";
import type { GossipCounterName } from "../gossip-floors.ts";
import type { GossipSwarmOptions } from "../gossip-options.ts";
import type { Owners, WrittenEntry } from "../owners.ts";
import type { Sealed } from "../sealing.ts";
import { believedOnce } from "./believed-once.ts";
import { datagramLimits } from "./datagram-limits.ts";
import { deadForgotten } from "./dead-forgotten.ts";
import { faithfulCopy } from "./faithful-copy.ts";
import { fewGreetings } from "./few-greetings.ts";
import type {
  Cause,
  GossipChecker,
  ObservedProcess,
  SentContent,
  ViewChange,
} from "./gossip-checker.ts";
import { hearsayBounded } from "./hearsay-bounded.ts";
import { leftIsDead } from "./left-is-dead.ts";
import { markedCollected } from "./marked-collected.ts";
import { monotonicHeartbeat } from "./monotonic-heartbeat.ts";
import { monotonicVersions } from "./monotonic-versions.ts";
import { hasBoundedRules, noFalseDeath, type WorldTruth } from "./no-false-death.ts";
import { noReflection } from "./no-reflection.ts";
import { noResurrection } from "./no-resurrection.ts";
import { notHidden } from "./not-hidden.ts";
import { ownState } from "./own-state.ts";
import { silenceNoticed } from "./silence-noticed.ts";
import { uniqueNonces } from "./unique-nonces.ts";

export interface GossipSuiteOptions {
  readonly options: Pick<GossipSwarmOptions, "rules">;
  readonly owners: Owners;
  readonly truth: WorldTruth;
  readonly counters: Pick<Counters<GossipCounterName>, "add">;
}

export class GossipSuite {
  readonly #checkers: readonly GossipChecker[];
  #violation: Violation | undefined;

  constructor({ options, owners, truth, counters }: GossipSuiteOptions) {
    const as =
      (property: string): Report =>
      (message) =>
        this.report(property, message);
    const checkers = [
      believedOnce(as("Believed Once")),
      uniqueNonces(as("Unique Nonces")),
      fewGreetings(as("Few Greetings")),
      ownState(as("Own State")),
      faithfulCopy(as("Faithful Copy"), owners),
      monotonicVersions(as("Monotonic Versions")),
      monotonicHeartbeat(as("Monotonic Heartbeat")),
      noResurrection(as("No Resurrection"), owners, () =>
        counters.add("deleted key shown once more"),
      ),
      markedCollected(as("Marked Collected"), () => counters.add("tombstone collected")),
      silenceNoticed(as("Silence Noticed")),
      deadForgotten(as("Dead Forgotten")),
      leftIsDead(as("Left Is Dead")),
      notHidden(as("Not Hidden")),
      datagramLimits(as("Datagram Limits")),
      noReflection(as("No Reflection")),
      hearsayBounded(as("Hearsay Bounded")),
    ];
    if (hasBoundedRules(options.rules)) {
      checkers.push(noFalseDeath(as("No False Death"), truth));
    }
    this.#checkers = checkers;
  }

  get violation(): Violation | undefined {
    return this.#violation;
  }

  /** Keeps only the first violation: later ones are usually consequences of it. */
  report(property: string, message: string): void {
    this.#violation ??= { property, message };
  }

  started(process: ObservedProcess): void {
    for (const checker of this.#checkers) checker.started?.(process);
  }

  ended(process: ObservedProcess): void {
    for (const checker of this.#checkers) checker.ended?.(process);
  }

  wrote(process: ObservedProcess, entry: WrittenEntry): void {
    for (const checker of this.#checkers) checker.wrote?.(process, entry);
  }

  membership(process: ObservedProcess, event: MembershipEvent): void {
    for (const checker of this.#checkers) checker.membership?.(process, event);
  }

  sealed(process: ObservedProcess, sealed: Sealed): void {
    for (const checker of this.#checkers) checker.sealed?.(process, sealed);
  }

  sent(
    process: ObservedProcess,
    message: SentContent | undefined,
    bytes: number,
    to: SocketAddress,
  ): void {
    for (const checker of this.#checkers) checker.sent?.(process, message, bytes, to);
  }

  received(process: ObservedProcess, datagram: Uint8Array, from: SocketAddress): void {
    for (const checker of this.#checkers) checker.received?.(process, datagram, from);
  }

  changed(process: ObservedProcess, change: ViewChange, cause: Cause): void {
    for (const checker of this.#checkers) checker.changed?.(process, change, cause);
  }

  stepped(process: ObservedProcess, cause: Cause, wasLive: ReadonlySet<string>): void {
    for (const checker of this.#checkers) checker.stepped?.(process, cause, wasLive);
  }
}
