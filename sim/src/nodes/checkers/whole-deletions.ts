/** Judges what clients of whole nodes are told about ranges, by the reference that deletes them at once. */
import { type Command, type CommandResult, encodeCommand, type KeyRange } from "@caucus/kv";
import type { WriteResult } from "@caucus/node";
import { keyText } from "../../kernel/state-image.ts";
import type { Report } from "../../kernel/violation.ts";
import { isSameResult, textOf } from "../../raft/checkers/like-at-once.ts";
import type { KeyRecords, ReferenceState } from "../../raft/reference-state.ts";
import { deferralOf } from "../../raft/slices/sliced-state.ts";

/** What a read was told, and how that follows from the records of its revision. */
export interface RangeReading {
  readonly revision: number;
  readonly found: string;
  wanted(records: KeyRecords): string;
}

/**
 * N350, N351, N353: a read sees one revision, and so all of a deletion or none. A write gets the answer that deleting at
 * once would give, with the exact count, and one that is said not to be applied is not.
 */
export class WholeDeletions {
  readonly #report: Report;
  readonly #reference: Pick<ReferenceState, "recordsAt">;
  /** By index. */
  readonly #results = new Map<number, CommandResult | undefined>();
  /** How often each command may still be executed. */
  readonly #allowed = new Map<string, number>();
  #revision = 0;

  constructor(report: Report, reference: Pick<ReferenceState, "observe" | "recordsAt">) {
    this.#report = report;
    this.#reference = reference;
    reference.observe(({ atOnce, command, index, sliced }) => {
      this.#results.set(index, atOnce.result);
      const cause = deferralOf(sliced.result)?.cause ?? "begun";
      if (cause === "begun" && this.#allowed.has(nameOf(command))) this.#allow(command, -1);
    });
  }

  /** The latest revision in any answer so far. */
  get revision(): number {
    return this.#revision;
  }

  sent(command: Command): void {
    this.#allow(command, 1);
  }

  notApplied(command: Command): void {
    this.#allow(command, -1);
  }

  written(command: Command, { index, result }: WriteResult): void {
    this.#revision = Math.max(this.#revision, result.revision);
    const wanted = this.#results.get(index);
    if (!this.#results.has(index) || isSameResult(result, wanted)) return;
    this.#report(`${command.kind} at entry ${index} got ${textOf(result)}, not ${textOf(wanted)}`);
  }

  /** `revisionMin`: the read must see this revision. */
  read(what: string, { found, revision, wanted }: RangeReading, revisionMin: number): void {
    this.#revision = Math.max(this.#revision, revision);
    if (revision < revisionMin)
      this.#report(`${what} saw revision ${revision} after ${revisionMin}`);
    const records = this.#reference.recordsAt(revision);
    const right = records && wanted(records);
    if (found !== right) this.#report(`${what} saw [${found}] at ${revision}, not [${right}]`);
  }

  #allow(command: Command, more: number): void {
    // Other clients send the very same.
    if (command.kind === "compact" || command.kind === "open-session") return;
    const name = nameOf(command);
    const allowed = (this.#allowed.get(name) ?? 0) + more;
    this.#allowed.set(name, allowed);
    if (allowed < 0) this.#report(`a ${command.kind} was applied twice, or said not to be applied`);
  }
}

export function recordsIn(records: KeyRecords, { from, to }: KeyRange): KeyRecords {
  const isInside = (key: string): boolean => key >= keyText(from) && (!to || key < keyText(to));
  return new Map([...records].filter(([key]) => isInside(key)));
}

function nameOf(command: Command): string {
  return keyText(encodeCommand(command));
}
