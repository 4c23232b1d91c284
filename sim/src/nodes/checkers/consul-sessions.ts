/**
 * K127 to K129: judges Consul's sessions in one cluster. It compares what clients have asked and been
 * told with the states of the nodes, and measures by the true time of the simulation.
 */
import type { LogIndex } from "@caucus/raft";

/** Stands among the dependencies of a session for the existence of its node. */
export const NODE_EXISTS = "node";

/** The replicated time is rounded to whole ms. */
const SLACK_MS = 2;

/** What the client of a session knows. Times are virtual ms. */
export interface KnownSession {
  readonly id: string;
  readonly node: string;
  /** The ids of its checks, and {@link NODE_EXISTS}. */
  readonly dependencies: readonly string[];
  readonly deletesKeys: boolean;
  readonly lockDelayMs: number;
  /** That of the entry that created it. Infinity until the client is told. */
  index: LogIndex;
  /** Until when it must live, according to the answers so far. */
  livesUntilMs: number;
  /** When somebody first asked to destroy it, or to fail one of its dependencies. */
  doomedMs: number;
  /** When a node was first seen to have ended it. */
  endedMs: number;
  /** The keys that it has asked to release. It never asks for one of them again. */
  readonly released: Set<string>;
}

export interface Acquisition {
  readonly session: KnownSession;
  readonly key: string;
  readonly index: LogIndex;
  readonly revision: number;
  readonly answeredMs: number;
}

/** The state of one node, between two entries. */
export interface SessionsState {
  readonly index: LogIndex;
  readonly keys: ReadonlyMap<string, { readonly holder: string; readonly createRevision: number }>;
  has(session: string): boolean;
  /** Whether this dependency is there, and not critical. */
  isHealthy(node: string, dependency: string): boolean;
}

export class ConsulSessionsChecker {
  readonly sessions: KnownSession[] = [];
  readonly #acquisitions: Acquisition[] = [];
  readonly #report: (property: string, message: string) => void;

  constructor(report: (property: string, message: string) => void) {
    this.#report = report;
  }

  /** A creation or a renewal was answered. */
  promised(session: KnownSession, untilMs: number): void {
    session.livesUntilMs = Math.max(session.livesUntilMs, untilMs);
    this.#judgeEnd(session);
  }

  /** A node has shown or said that the session has ended. */
  ended(session: KnownSession, nowMs: number): void {
    session.endedMs = Math.min(session.endedMs, nowMs);
    this.#judgeEnd(session);
  }

  acquired(acquisition: Acquisition): void {
    for (const other of this.#acquisitions) {
      if (other.index < acquisition.index) this.#judgeDelay(other, acquisition);
      else this.#judgeDelay(acquisition, other);
    }
    this.#acquisitions.push(acquisition);
  }

  applied(state: SessionsState, nowMs: number): void {
    for (const session of this.sessions) {
      if (state.has(session.id)) this.#judgeDependencies(session, state);
      else if (state.index >= session.index) this.ended(session, nowMs);
    }
    for (const [key, { holder }] of state.keys) {
      if (holder === "" || state.has(holder)) continue;
      this.#report("K127: An Ended Session Holds Nothing", `${holder} has ended, and holds ${key}`);
    }
    for (const acquisition of this.#acquisitions) {
      if (acquisition.index <= state.index) this.#judgeKey(acquisition, state);
    }
  }

  #judgeEnd(session: KnownSession): void {
    const earlyMs = earliestEndOf(session) - session.endedMs;
    if (earlyMs <= 0) return;
    const message = `${session.id} ended at least ${Math.round(earlyMs)} ms too early`;
    this.#report("N80: No Session Ends Early", message);
  }

  #judgeDependencies({ dependencies, id, node }: KnownSession, state: SessionsState): void {
    const lost = dependencies.find((dependency) => !state.isHealthy(node, dependency));
    if (lost === undefined) return;
    this.#report("K128: A Session Ends With Its Checks", `${id} outlives "${lost}" of ${node}`);
  }

  #judgeKey({ key, revision, session }: Acquisition, state: SessionsState): void {
    if (session.released.has(key)) return;
    const found = state.keys.get(key);
    if (state.has(session.id)) {
      if (found?.holder === session.id) return;
      const message = `${session.id} has acquired ${key}, but ${found?.holder || "nobody"} holds it`;
      this.#report("K127: One Holder", message);
    } else if (session.deletesKeys && found !== undefined && found.createRevision <= revision) {
      const message = `${session.id} has ended without deleting ${key}`;
      this.#report("K127: An Ended Session Holds Nothing", message);
    }
  }

  /** If the earlier holder has not released the key, it must have ended, and its delay have passed. */
  #judgeDelay({ key, session }: Acquisition, later: Acquisition): void {
    if (key !== later.key || session === later.session) return;
    if (session.lockDelayMs === 0 || session.released.has(key)) return;
    const sinceEndMs = later.answeredMs - earliestEndOf(session);
    // An acquisition before the end is a second holder, which `#judgeKey` reports.
    if (sinceEndMs < 0 || sinceEndMs + SLACK_MS >= session.lockDelayMs) return;
    this.#report(
      "K129: Lock Delay",
      `${later.session.id} acquired ${key} at most ${Math.round(sinceEndMs)} ms after the end of ` +
        `${session.id}, whose delay is ${session.lockDelayMs} ms`,
    );
  }
}

function earliestEndOf({ doomedMs, livesUntilMs }: KnownSession): number {
  return Math.min(doomedMs, livesUntilMs);
}
