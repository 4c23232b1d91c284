/** What the driver tells operators: changes of leader, a hanging disk, refusals, lost commits. */
import { CaucusError, type Logger } from "@caucus/base";
import { memberOf } from "../core/configuration.ts";
import type { MemberKey } from "../core/identity.ts";
import type { RaftView } from "../core/raft-view.ts";
import type { Divergence } from "../core/roles/role.ts";
import type { MutableCounts } from "./raft-status.ts";

/**
 * Minimum time between two log lines, in ms. A peer that sends one impossible
 * message may send a million.
 */
const LOG_EVERY_MS = 10_000;

export class DriverLog {
  readonly #logger: Logger;
  readonly #counts: MutableCounts;
  /** The view at the last change. */
  #seen: RaftView | undefined;
  #isHanging = false;
  #isLeaving = false;
  #nextMs: number = Number.NEGATIVE_INFINITY;
  #unlogged = 0;

  constructor(logger: Logger, counts: MutableCounts) {
    this.#logger = logger;
    this.#counts = counts;
  }

  /** Logs and counts what is new. Returns whether the role, term, leader or configuration is. */
  look(view: RaftView): boolean {
    const { configuration, diskWaitMs, isDiskHanging, leader, role, term } = view;
    if (isDiskHanging && !this.#isHanging) {
      const waitedMs = Math.round(diskWaitMs);
      this.#logger.warn("the disk hangs: a write is still pending", { role, waitedMs });
    }
    if (this.#isHanging && !isDiskHanging) this.#logger.info("the disk completes writes again");
    this.#isHanging = isDiskHanging;
    const isLeaving = isDiskHanging && view.transferTarget !== undefined;
    if (isLeaving && !this.#isLeaving) {
      const waitedMs = Math.round(diskWaitMs);
      this.#logger.warn("handing over leadership while the disk hangs", { term, waitedMs });
    }
    this.#isLeaving = isLeaving;
    const seen = this.#seen;
    const isAlike = role === seen?.role && term === seen.term && leader === seen.leader;
    if (isAlike && configuration.index === seen.configuration.index) return false;
    if (leader !== undefined && leader !== seen?.leader) this.#counts.leaderChanges += 1;
    if (asksForVotes(view) && !asksForVotes(seen)) this.#counts.campaigns += 1;
    logChange(this.#logger, seen, view);
    this.#seen = view;
    return true;
  }

  /** R31: `from` is undefined if the sender has not identified itself. */
  refused(from: MemberKey | undefined, why: string, nowMs: number): void {
    this.#counts.messagesRefused += 1;
    if (nowMs < this.#nextMs) {
      this.#unlogged += 1;
      return;
    }
    const fields = { peer: from ?? "unknown", why, unlogged: this.#unlogged };
    this.#logger.warn("refused a message from a peer; it had no effect", fields);
    this.#nextMs = nowMs + LOG_EVERY_MS;
    this.#unlogged = 0;
  }
}

/** Logs every change at level debug and, for operators, changes of leader at level info. */
export function logChange(logger: Logger, before: RaftView | undefined, now: RaftView): void {
  const { configuration, leader, role, term } = now;
  logger.debug("raft state", { role, term, leader, configurationIndex: configuration.index });
  const [earlier, current] = [before && leaderOf(before), leaderOf(now)];
  if (current?.key === earlier?.key) return;
  if (current === undefined && before?.role === "leader") {
    logger.info("this node is no longer the leader", { term });
  } else if (current === undefined) {
    logger.info("the leader is no longer known", { term, before: earlier?.name });
  } else if (role === "leader") logger.info("this node is now the leader", { term });
  else logger.info("another node is now the leader", { term, leader: current.name });
}

/** A new member hears of its leader just before the configuration that has its label, so it waits for that. */
function leaderOf(view: RaftView): { readonly key: MemberKey; readonly name: string } | undefined {
  const { configuration, leader: key, role } = view;
  const member = memberOf(configuration.configuration, key ?? "");
  if (key === undefined || (member === undefined && role !== "leader")) return undefined;
  return { key, name: member === undefined ? "this node" : `node ${member.label}` };
}

function asksForVotes(view: RaftView | undefined): boolean {
  return view?.role === "candidate" || view?.role === "pre-candidate";
}

/** R24: the error that stops a node whose committed entries differ from its leader's. */
export function lostCommits(view: RaftView, divergence: Divergence): CaucusError {
  const { index, ownTerm, leaderTerm } = divergence;
  const { leader, configuration } = view;
  const member = leader === undefined ? undefined : memberOf(configuration.configuration, leader);
  const name = member === undefined ? "the leader" : `the leader, node ${member.label},`;
  return new CaucusError(
    "conflict",
    `this node has committed entry ${index} with term ${ownTerm}, but ${name} has a different entry ` +
      `there, with term ${leaderTerm}: one side has lost acknowledged writes, for example because a ` +
      "data directory was restored from an old copy",
    { reason: "log_diverged" },
  );
}
