/**
 * Runs the checks of this node's instances, as its copy defines them. V10: it writes only where the
 * copy differs from what the checks say, and until it no longer does.
 */
import { CaucusError, type Logger } from "@caucus/base";
import {
  CHECK_DEFINITION,
  type Check,
  type CheckReport,
  type CheckResult,
  isNews,
  isSame,
  REGISTRY_LIMITS,
} from "@caucus/kv";
import type { CatalogChange } from "../core/catalog.ts";
import { failingText } from "../core/presence/suspicions.ts";
import { argsOf, checkTypeOf } from "../core/script-checks.ts";
import { CheckRunner } from "./check-runner.ts";
import type { Follower } from "./follower.ts";
import type { Pauses } from "./pauses.ts";
import type { ClusterLink, Probe, Timers, Witness } from "./ports.ts";
import { writeAs } from "./write-as.ts";

const RETRY_MS = 500;
const LOOK_EVERY_MS = 2_000;
const WARN_EVERY_MS = 60_000;
/** A report ends once its outputs have so many characters. */
const REPORT_CHARACTERS = 32_768;

/** The check with its command, if the node's files have one for that instance; the node's id is empty. */
export type DeclaredScript = (id: string, checkId: string) => Check | undefined;

export interface OwnChecksParts {
  readonly name: string;
  readonly follower: Follower;
  readonly link: ClusterLink;
  readonly witness: Witness;
  readonly probe: Probe;
  readonly declaredScript?: DeclaredScript;
  readonly timers: Timers;
  readonly pauses: Pauses;
  readonly logger: Logger;
}

/** An instance, or the node itself, as far as it concerns checks. */
interface Checked {
  readonly checks: readonly Check[];
  readonly createIndex: number;
  readonly ifIndex: number;
}

export class OwnChecks {
  readonly #parts: OwnChecksParts;
  /** By the ids of instances; that of the node is empty. */
  readonly #running = new Map<string, { createIndex: number; runners: readonly CheckRunner[] }>();
  /** Those whose checks may say something else than the copy. */
  readonly #due = new Set<string>();
  readonly #failing = new Set<string>();
  #isOwner = false;
  #lookAtMs = 0;
  #reporting: Promise<void> | undefined;
  #telling: Promise<void> | undefined;

  constructor(parts: OwnChecksParts) {
    this.#parts = parts;
  }

  get count(): number {
    return [...this.#running.values()].reduce((sum, { runners }) => sum + runners.length, 0);
  }

  /** The ids of the checks whose results are overdue. */
  overdue(): string[] {
    return [...this.#running.values()].flatMap(({ runners }) =>
      runners.filter(({ isLate }) => isLate).map(({ state }) => state.check.id),
    );
  }

  /** Logs the overdue checks from time to time. Call it often. */
  look(): void {
    const { logger, timers } = this.#parts;
    if (timers.nowMs() < this.#lookAtMs) return;
    const ids = this.overdue();
    this.#lookAtMs = timers.nowMs() + (ids.length === 0 ? LOOK_EVERY_MS : WARN_EVERY_MS);
    if (ids.length === 0) return;
    logger.warn(
      `checks are overdue, so their status may be out of date: ${ids.length}, such as ${JSON.stringify(ids[0])}; too many targets of this node are slow or silent`,
    );
  }

  /** Undefined unless this process runs the check. */
  runner(id: string, checkId: string): CheckRunner | undefined {
    return this.#running.get(id)?.runners.find(({ state }) => state.check.id === checkId);
  }

  /** Resolves once what the checks of an instance say now is recorded, or a report has failed. */
  async recorded(id: string): Promise<void> {
    // The report that is under way may have left before.
    for (let round = 0; round < 2 && this.#reportOf(id) !== undefined; round++)
      await this.#reporting;
  }

  /** `isOwner`: whether this process speaks for the node. Without a change, everything is looked at. */
  follow(isOwner: boolean, change?: CatalogChange): void {
    const { follower, name } = this.#parts;
    const isAll = change === undefined || change.isReload || isOwner !== this.#isOwner;
    this.#isOwner = isOwner;
    const ids = isAll
      ? [
          "",
          ...this.#running.keys(),
          ...[...follower.catalog.instancesOf(name)].map(({ id }) => id),
        ]
      : change.rows.flatMap((row) => {
          if (row.kind === "instance") return row.node === name ? [row.id] : [];
          return row.kind === "node" && row.name === name ? [""] : [];
        });
    for (const id of new Set(ids)) this.#adopt(id);
  }

  /** Call this when the node's files have been read again. A new command changes nothing in the copy. */
  redeclare(): void {
    this.follow(this.#isOwner);
  }

  /** V34: of a script check, the copy gives only the last result. */
  #asRun(id: string, stored: Check): Check {
    const declared =
      checkTypeOf(stored) === "script" && this.#parts.declaredScript?.(id, stored.id);
    return declared ? { ...declared, status: stored.status, output: stored.output } : stored;
  }

  #checked(id: string): Checked | undefined {
    if (!this.#isOwner) return undefined;
    const { follower, name } = this.#parts;
    const found = id === "" ? follower.catalog.node(name) : follower.catalog.instance(name, id);
    if (found === undefined) return undefined;
    const ifIndex = "version" in found ? found.version : found.modifyIndex;
    return { checks: found.checks, createIndex: found.createIndex, ifIndex };
  }

  #adopt(id: string): void {
    const { checks = [], createIndex = 0 } = this.#checked(id) ?? {};
    const before = this.#running.get(id);
    const reusable = before?.createIndex === createIndex ? before.runners : [];
    const runners = checks
      .filter(({ type }) => type !== "manual")
      .map((stored) => this.#asRun(id, stored))
      .map(
        (check) =>
          reusable.find(({ state }) => runsAlike(state.check, check)) ??
          new CheckRunner(check, this.#parts, () => this.#changed(id)),
      );
    for (const runner of before?.runners ?? []) if (!runners.includes(runner)) runner.stop();
    if (runners.length === 0) this.#running.delete(id);
    else this.#running.set(id, { createIndex, runners });
    this.#changed(id);
  }

  #changed(id: string): void {
    const runners = this.#running.get(id)?.runners ?? [];
    const fails = runners.some(({ state }) => state.wanted.status === "critical");
    if (fails !== this.#failing.has(id)) {
      if (fails) this.#failing.add(id);
      else this.#failing.delete(id);
      this.#telling ??= this.#tell();
    }
    if (this.#reportOf(id) === undefined) return;
    this.#due.add(id);
    this.#reporting ??= this.#report();
  }

  async #tell(): Promise<void> {
    // Changes of one turn go together.
    await Promise.resolve();
    this.#telling = undefined;
    // A node that stops leaves its last word in gossip.
    if (!this.#parts.pauses.isStopped) this.#parts.witness.tell(failingText(this.#failing));
  }

  #reportOf(id: string): CheckReport | undefined {
    const checked = this.#checked(id);
    const runners = this.#running.get(id)?.runners;
    if (checked === undefined || runners === undefined) return undefined;
    const nowMs = this.#parts.timers.nowMs();
    const overdue = runners.find(({ state }) => id !== "" && state.isOverdue(nowMs))?.state.check;
    const removal =
      overdue && `check ${overdue.id} was critical for ${overdue.removeAfterMs / 1_000} s`;
    const results: (CheckResult & { readonly id: string })[] = [];
    for (const { state } of runners) {
      const recorded = checked.checks.find((check) => check.id === state.check.id);
      if (recorded === undefined || isNews(state.wanted, recorded))
        results.push({ id: state.check.id, ...state.wanted });
    }
    if (results.length === 0 && removal === undefined) return undefined;
    return { id, ifIndex: checked.ifIndex, results, removal };
  }

  /** Sends one report, and begins the next if more is due. */
  async #report(): Promise<void> {
    const { link, logger, name, pauses } = this.#parts;
    // Changes of one turn go together.
    await Promise.resolve();
    const reports = this.#takeDue();
    let isRecorded = reports.length === 0;
    try {
      isRecorded ||= await writeAs(
        link,
        { kind: "report-checks", node: name, reports },
        this.#parts,
      );
    } catch (thrown) {
      logger.debug(`the results of checks can't be recorded: ${CaucusError.from(thrown).message}`);
    }
    for (const { id } of reports) if (this.#reportOf(id) !== undefined) this.#due.add(id);
    const next = (): Promise<void> => this.#report();
    if (this.#due.size === 0 || pauses.isStopped) this.#reporting = undefined;
    else this.#reporting = isRecorded ? next() : pauses.backOff(RETRY_MS).then(next);
  }

  #takeDue(): CheckReport[] {
    const reports: CheckReport[] = [];
    let characters = 0;
    for (const id of this.#due) {
      if (reports.length === REGISTRY_LIMITS.reports || characters >= REPORT_CHARACTERS) break;
      this.#due.delete(id);
      const report = this.#reportOf(id);
      if (report !== undefined) reports.push(report);
      for (const result of report?.results ?? [])
        characters += result.id.length + result.output.length;
    }
    return reports;
  }
}

function runsAlike(one: Check, other: Check): boolean {
  const hasSameArgs = argsOf(one)?.join("\0") === argsOf(other)?.join("\0");
  return hasSameArgs && isSame(CHECK_DEFINITION, one, other);
}
