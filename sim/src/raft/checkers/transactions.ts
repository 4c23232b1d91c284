import { compareTexts } from "@caucus/base";
import type { BranchResult, CommandResult, OperationResult, RefusedResult, Txn } from "@caucus/kv";
import { type ModelState, transactInModel } from "@caucus/kv/testing/transact-model";
import { keyText } from "../../kernel/state-image.ts";
import type { Report } from "../../kernel/violation.ts";
import { type KeyRecords, type ReferenceState, recordText } from "../reference-state.ts";
import type { ClientChecker } from "./client-checker.ts";

/** Reasons that come from the transaction itself, not from its session. */
const OWN_REASONS: readonly RefusedResult["reason"][] = [
  "missing-key",
  "lease-not-found",
  "compacted",
];

/**
 * K61: each transaction does and answers what the model says, at one revision. Together with Revision
 * Order, this makes transactions linearizable. The answer to a retry is complete, because no
 * simulated one is too large to keep. A refused transaction changes nothing.
 */
export function transactions(
  report: Report,
  reference: Pick<ReferenceState, "countersAt" | "index" | "recordsAt">,
): ClientChecker {
  /** The latest revision when each request was made. */
  const latestBefore = new Map<string, number>();
  const latest = (): number => reference.countersAt(reference.index).revision;

  function judge(command: Txn, result: CommandResult, before: number): string | undefined {
    if (result.kind === "refused") {
      const isOwn = OWN_REASONS.includes(result.reason);
      return isOwn ? judgeRefusal(command, result.reason, before) : undefined;
    }
    if (result.kind !== "transact") return `was answered by a result of the kind ${result.kind}`;
    const { revision } = result;
    if (!result.isComplete) return `at revision ${revision} lacks the records of its answer`;
    const answer = answerText(result);
    const read = expectedOf(reference, command, revision);
    if (read?.isWrite === false && read.answer === answer) return undefined;
    const written = expectedOf(reference, command, revision - 1);
    if (written?.isWrite === true && written.answer === answer) {
      const [wanted, found] = [written.after, reference.recordsAt(revision)].map(recordsText);
      return wanted === found ? undefined : `left ${found} at ${revision}, not ${wanted}`;
    }
    const wanted = `${read?.answer} without a change, or ${written?.answer} with one`;
    return `at revision ${revision} answered ${answer}, not ${wanted}`;
  }

  /** The model knows neither which leases exist nor what is compacted. */
  function judgeRefusal(command: Txn, reason: string, before: number): string | undefined {
    const values = valuesOf(command);
    let isMissing = false;
    for (let revision = before; revision <= latest(); revision++) {
      const records = reference.recordsAt(revision) ?? new Map();
      const written = [...records.values()].find(({ value }) => values.has(keyText(value)));
      if (written !== undefined) return `was refused, but has written ${recordText(written)}`;
      isMissing ||= expectedOf(reference, command, revision)?.answer === "missing-key";
    }
    return reason === "missing-key" && !isMissing ? "misses no key, but was refused" : undefined;
  }

  return {
    asked: (request) => latestBefore.set(request, latest()),
    transacted(request, command, result) {
      const objection = judge(command, result, latestBefore.get(request) ?? 0);
      if (objection !== undefined)
        report(`${request} ${objection}; it was ${commandText(command)}`);
    },
  };
}

/** What a transaction answers, and the records that it leaves. */
interface Expected {
  readonly answer: string;
  readonly after: KeyRecords;
  readonly isWrite: boolean;
}

/** What a transaction must do if it finds the state at `revision`; undefined if there is none. */
function expectedOf(
  reference: Pick<ReferenceState, "recordsAt">,
  command: Txn,
  revision: number,
): Expected | undefined {
  const before = reference.recordsAt(revision);
  if (before === undefined) return undefined;
  const state: ModelState = {
    revision,
    compacted: 0,
    leases: { has: () => true },
    past: { get: (at) => reference.recordsAt(at) },
    records: new Map(before),
  };
  const result = transactInModel(state, command);
  const answer = result.kind === "transact" ? answerText(result) : result.reason;
  return { answer, after: state.records, isWrite: state.revision > revision };
}

/** A text that differs for different results. */
function answerText({ results, succeeded }: Omit<BranchResult, "kind">): string {
  return `${succeeded ? "success" : "failure"}(${results.map(operationText).join("; ")})`;
}

function operationText(result: OperationResult): string {
  if (result.kind === "transact") return answerText(result);
  const entries = result.kind === "get" ? result.entries : result.previous;
  const shown = entries.map(({ key, record }) => `${keyText(key)}: ${recordText(record)}`);
  return `${result.kind} ${result.kind === "put" ? "" : result.count} [${shown.join()}]`;
}

/** All values that the transaction may write. Nobody else writes the same ones. */
function valuesOf({ failure, success }: Txn): ReadonlySet<string> {
  const values = [...success, ...failure].flatMap((operation) => {
    if (operation.kind === "transact") return [...valuesOf(operation)];
    return operation.kind === "put" && operation.value ? [keyText(operation.value)] : [];
  });
  return new Set(values);
}

function commandText(command: Txn): string {
  return JSON.stringify(command, (_name, value: unknown) => {
    if (value instanceof Uint8Array) return keyText(value);
    return typeof value === "bigint" ? `${value}` : value;
  });
}

function recordsText(records: KeyRecords | undefined): string {
  const texts = [...(records ?? [])].map(([key, record]) => `${key}: ${recordText(record)}`);
  return texts.sort(compareTexts).join();
}
