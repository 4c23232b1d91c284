/** Finds the plan that a revert resumes, or drafts a new one. */
import { readdir } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { CaucusError, printable } from "@caucus/base";
import {
  type CommandContext,
  createProgressBar,
  ExitError,
  exitNameOf,
  keysText,
  timeText,
} from "@caucus/cli-base";
import type { Client } from "@caucus/client";
import { type GivenRevision, resolveRevision, revisionText } from "../client/given-revision.ts";
import { withKeySource } from "./backup-option.ts";
import { differences, keyText } from "./differences.ts";
import {
  clusterSource,
  type KeySource,
  lastingOf,
  noKeyText,
  type Pages,
  type Selection,
} from "./key-source.ts";
import { type PlanHead, RevertPlan } from "./revert-plan.ts";
import { type Step, sparingStep, stepOf } from "./revert-steps.ts";

export interface PlanFlags {
  readonly to: GivenRevision | undefined;
  readonly backup: string | undefined;
  readonly otherCluster: boolean;
  readonly oneByOne: boolean;
  readonly onlyMissing: boolean;
  readonly resume: boolean;
}

export interface Planning {
  readonly flags: PlanFlags;
  readonly context: CommandContext;
  /** In byte order, and none within another. */
  readonly selections: readonly [Selection, ...Selection[]];
  readonly client: Client;
  readonly cluster: string;
  readonly signal: AbortSignal;
}

/** A new plan is a draft beside `path`, which the caller adopts or removes. */
export async function choosePlan(run: Planning, path: string): Promise<RevertPlan> {
  const found = await RevertPlan.find(path);
  if (found === undefined) {
    if (!run.flags.resume) return withPast(run, (past, head) => draft(run, path, past, head));
    throw await noPlanError(dirname(path));
  }
  const { done, pastRevision, request } = found.state;
  const about = `${path} of ${timeText(found.madeAtMs)} (${printable(request)}, revision ${pastRevision}), of which ${keysText(done)} ${done === 1 ? "is" : "are"} done`;
  const difference = await differenceFrom(found.state, run);
  if (difference !== undefined)
    throw new ExitError(
      "refused",
      `an interrupted revert of these keys has left the plan ${about}. This command does not resume it: ${difference}. To finish that plan, give --resume in place of --to and --backup. To discard it, delete its folder, which may have the only copy of the old values`,
    );
  run.context.stderr.write(
    `resuming the plan ${about}; it does not undo what has happened since that date\n`,
  );
  return found;
}

/** The name of a plan's folder is a digest, so the error lists what each plan is for. */
export async function noPlanError(directory: string): Promise<ExitError> {
  const plans: string[] = [];
  for (const name of await readdir(directory).catch(() => [])) {
    if (!name.startsWith("revert-")) continue;
    const plan = await RevertPlan.find(join(directory, name)).catch(() => undefined);
    if (plan === undefined) continue;
    let { keys } = plan.state;
    for await (const step of keys === undefined ? plan.steps() : []) {
      keys = `a prefix of ${keyText(step)}`;
      break;
    }
    plans.push(`${name} of ${timeText(plan.madeAtMs)}, for ${printable(`${keys}`)}`);
  }
  const found = plans.length === 0 ? "no plan" : `these plans: ${plans.join("; ")}`;
  return new ExitError(
    "usage",
    `--resume needs the cluster, the prefixes and the --plan-dir of an interrupted revert; ${directory} has ${found}`,
  );
}

/** The words of a command don't tell what it means: "10m ago" moves, and a file is replaced. */
async function differenceFrom(planned: PlanHead, run: Planning): Promise<string | undefined> {
  if (run.flags.oneByOne && !planned.isOneByOne) return "the plan was made without --one-by-one";
  if (run.flags.onlyMissing && !planned.isOnlyMissing)
    return "the plan was made without --only-missing";
  if (run.flags.resume) return undefined;
  if (planned.isOnlyMissing && !run.flags.onlyMissing)
    return "the plan was made with --only-missing";
  let asked: PastHead;
  try {
    asked = await withPast(run, async (_, head) => head);
  } catch (thrown) {
    if (/^(unavailable|interrupted|denied)$/.test(exitNameOf(thrown))) throw thrown;
    return CaucusError.from(thrown).message;
  }
  // A plan of 0.6.0 has no digest. Backups of one cluster at one revision have the same keys anyway.
  const digest =
    planned.backupDigest ??
    (planned.request.startsWith("--backup") ? (asked.backupDigest ?? "") : undefined);
  if (asked.backupDigest !== digest)
    return asked.backupDigest === undefined ? "it names no backup" : "it names another backup";
  return asked.pastRevision === planned.pastRevision
    ? undefined
    : `it goes back to revision ${asked.pastRevision}`;
}

type PastHead = Pick<PlanHead, "backupDigest" | "pastRevision">;

function withPast<Result>(
  { client, cluster, context, flags, selections }: Planning,
  read: (past: KeySource, head: PastHead) => Promise<Result>,
): Promise<Result> {
  return withKeySource({ backup: flags.backup, client, selections }, context, async (past) => {
    const origin = past.backup?.cluster ?? cluster;
    if (origin !== cluster && !flags.otherCluster)
      throw new ExitError(
        "refused",
        `the backup is of cluster ${origin}, but this is ${printable(cluster)}; --other-cluster takes it anyway`,
      );
    const given = await resolveRevision(flags.to, past, context);
    const pastRevision = given ?? (await past.latest(selections[0]));
    return read(past, { backupDigest: past.backup?.digest, pastRevision });
  });
}

async function draft(
  { client, context: { stderr }, flags, selections, signal }: Planning,
  path: string,
  past: KeySource,
  { backupDigest, pastRevision }: PastHead,
): Promise<RevertPlan> {
  const present = clusterSource(client);
  const seenRevision = await present.latest(selections[0]);
  const lasting = { past: lastingOf(past), present: lastingOf(present) };
  const bar = createProgressBar({ sink: stderr });
  let read = 0;
  async function* counted(pages: Pages): Pages {
    for await (const page of pages) {
      signal.throwIfAborted();
      read += page.length;
      bar.update(read, undefined, `comparing: ${read} records read`);
      yield page;
    }
  }
  const empty: Selection[] = [];
  async function* steps(): AsyncGenerator<Step> {
    for (const selection of selections) {
      const readBefore = read;
      const older = counted(past.pages(selection, pastRevision));
      for await (const each of differences(
        older,
        counted(present.pages(selection, seenRevision)),
      )) {
        const whole = await stepOf(each, lasting);
        const step = whole && flags.onlyMissing ? sparingStep(whole, each) : whole;
        if (step !== undefined) yield step;
      }
      if (read === readBefore && selection.prefix !== "") empty.push(selection);
    }
    // One folder of several may be unused. Another word may be a pattern, or the rest of a time that lacks its quotes.
    const slip = empty.find(({ prefix }) => read === 0 || !/^[^*]*\/[^*]*$/.test(prefix));
    if (slip !== undefined)
      throw new ExitError("usage", `${printable(noKeyText(slip))} (nothing was written)`);
  }
  const head = {
    request: requestOf(flags),
    keys: selections
      .map(({ prefix }) => (prefix === "" ? "--all" : JSON.stringify(prefix)))
      .concat(selections[0].isExact ? "--exact" : [])
      .join(" "),
    backupDigest,
    pastRevision,
    pastText: `${await revisionText(past, pastRevision)}${past.backup ? " of the backup" : ""}`,
    seenRevision,
    isOneByOne: flags.oneByOne,
    isOnlyMissing: flags.onlyMissing,
  };
  const plan = await RevertPlan.draft(path, head, steps()).finally(() => bar.end());
  for (const selection of empty) stderr.write(`${printable(noKeyText(selection))}\n`);
  return plan;
}

/** A saved plan resumes only if this text is the same, so its form must not change. */
function requestOf({ backup, oneByOne, onlyMissing, to }: PlanFlags): string {
  const given = { "--backup": backup === "-" ? backup : backup && resolve(backup), "--to": to };
  return Object.entries(given)
    .flatMap(([name, value]) => (value === undefined ? [] : `${name} ${JSON.stringify(value)}`))
    .concat(oneByOne ? ["--one-by-one"] : [], onlyMissing ? ["--only-missing"] : [])
    .join(" ");
}
