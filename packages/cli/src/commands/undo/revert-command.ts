/** `caucus kv revert`: plans, shows, asks, and then writes. */

import { CaucusError, printable } from "@caucus/base";
import {
  type AnySchema,
  type CliCommand,
  createProgressBar,
  defineCommand,
  ExitError,
  type ExitName,
  exitNameOf,
  type FlagsOf,
  keysText,
  printLines,
  withReportOutput,
} from "@caucus/cli-base";
import { CLIENT_SCHEMA, clientOf } from "@caucus/cli-base/client";
import { chunksOf, firstLine, interruptible } from "@caucus/cli-base/process";
import type { Transport } from "@caucus/client";
import { FENCE_SCHEMA, fenceOf } from "../client/fence.ts";
import { revisionOption } from "../client/given-revision.ts";
import { BACKUP_OPTION } from "./backup-option.ts";
import { choosePlan, noPlanError, type Planning } from "./choose-plan.ts";
import { batchesOf, executePlan, unmetSteps } from "./execute-plan.ts";
import { clusterSource } from "./key-source.ts";
import { ENCRYPTION_CHECKED_OPTION } from "./kubernetes-encryption.ts";
import {
  applyReview,
  CONTROLLERS_STOPPED_OPTION,
  confirmKept,
  DESTROY_OBJECTS_OPTION,
  type KubernetesReview,
  KubernetesWrites,
} from "./kubernetes-guard.ts";
import { planDirectory, planPath, type RevertPlan } from "./revert-plan.ts";
import { rootOfStep, type Step, stepText, valueOfStep, withoutValues } from "./revert-steps.ts";

/** More lines would push the question's context off the screen. */
const SHOWN_WRITES_MAX = 40;

interface Run extends Planning {
  readonly flags: RevertFlags;
  /** Whether other users may be able to read the output. */
  readonly isOpen: boolean;
}

const REVERT_SCHEMA = {
  to: revisionOption(
    "The revision or time to revert to.",
    "the last revision of --backup",
    "revision",
  ),
  backup: BACKUP_OPTION,
  otherCluster: {
    type: "flag",
    settableBy: "flag",
    doc: "Accepts a backup of another cluster, such as the one that this one was restored from.",
  },
  all: { type: "flag", settableBy: "flag", doc: "Reverts all keys, instead of a PREFIX." },
  exact: { type: "flag", settableBy: "flag", doc: "Reverts only the key PREFIX itself." },
  onlyMissing: {
    type: "flag",
    settableBy: "flag",
    doc: "Only brings back deleted keys, and Kubernetes objects whose deletion has begun. Newer and changed keys stay as they are.",
  },
  resume: {
    type: "flag",
    settableBy: "flag",
    doc: "Finishes the plan of an interrupted revert of these keys, instead of --to and --backup. Without a PREFIX, it lists the plans.",
  },
  controllersStopped: CONTROLLERS_STOPPED_OPTION,
  destroyObjects: DESTROY_OBJECTS_OPTION,
  encryptionChecked: ENCRYPTION_CHECKED_OPTION,
  oneByOne: {
    type: "flag",
    settableBy: "flag",
    doc: "Writes each key in a revision of its own, which Kubernetes needs. Keys below /registry/ get that anyway.",
  },
  dryRun: { type: "flag", settableBy: "flag", doc: "Prints every step, and writes nothing." },
  yes: { type: "flag", settableBy: "flag", doc: "Does not ask for confirmation." },
  planDir: {
    type: "path",
    settableBy: "flag",
    placeholder: "DIR",
    defaultText: "~/.local/state/caucus",
    doc: "Where the plan, which holds the old values, is kept until it is done.",
  },
  ...FENCE_SCHEMA,
  ...CLIENT_SCHEMA,
  json: { type: "flag", doc: "Prints every step as one object per line." },
  timeoutMs: {
    ...CLIENT_SCHEMA.timeoutMs,
    doc: "How long to wait for each page and each transaction.",
  },
} as const satisfies AnySchema;

type RevertFlags = FlagsOf<typeof REVERT_SCHEMA>;

export const REVERT: CliCommand = defineCommand({
  name: "kv revert",
  otherWords: ["undo", "rollback"],
  summary: "reverts the keys of a prefix to an earlier revision",
  about: [
    "Shows its plan, and asks for confirmation. It then gives the keys their old values and flags, by ordinary writes that use your permissions and that watchers see. You can revert those in turn, but not what programs have done because of them.",
    "Reverting many keys takes several transactions. A running program could act on half-reverted data, or go on with what it has cached, so first stop the programs that own the keys.",
    "The command skips and lists keys that have a lease or a lock, or that have changed since it made its plan. It exits with 11 if a key has changed, if a permanent one is not restored, or if Kubernetes would delete one.",
    "After an interruption, run the same command again. It resumes the plan if it still means the same revision and backup; otherwise use --resume.",
  ],
  positionals: [
    {
      name: "PREFIX",
      doc: "Reverts the keys that start with this. Several prefixes make one plan.",
      optional: true,
      isRest: true,
    },
  ],
  schema: REVERT_SCHEMA,
  async run(flags, context, prefixes) {
    if (flags.resume && !flags.all && prefixes.length === 0)
      throw await noPlanError(planDirectory(flags.planDir, context.environment));
    checkFlags(flags, prefixes);
    const selections = selectionsOf(prefixes, flags.exact);
    const connected = await connect(flags);
    return withReportOutput(context.stdout, (isOpen) =>
      interruptible((signal) =>
        revert({ flags, context, isOpen, selections, signal, ...connected }),
      ),
    );
  },
});

function selectionsOf(prefixes: readonly string[], isExact: boolean): Run["selections"] {
  const isWithinAnother = (prefix: string): boolean =>
    !isExact && prefixes.some((other) => other !== prefix && prefix.startsWith(other));
  const [first = { prefix: "" }, ...others] = [...new Set(prefixes)]
    .filter((prefix) => !isWithinAnother(prefix))
    .sort((one, other) => Buffer.compare(Buffer.from(one), Buffer.from(other)))
    .map((prefix) => ({ prefix, isExact }));
  return [first, ...others];
}

function checkFlags(flags: RevertFlags, prefixes: readonly string[]): void {
  fenceOf(flags);
  if (flags.all && prefixes.join("") !== "")
    throw new ExitError("usage", "give either a PREFIX or --all");
  // An empty variable in a script must not revert everything.
  if (!flags.all && (prefixes.length === 0 || prefixes.includes("")))
    throw new ExitError(
      "usage",
      "PREFIX is missing or empty; if a command was to print it, see why it has not",
    );
  if (flags.all && flags.exact) throw new ExitError("usage", "--exact needs a key, not --all");
  const namesPast = (flags.to ?? flags.backup) !== undefined;
  if (flags.resume && namesPast)
    throw new ExitError(
      "usage",
      "--resume takes the past from the plan: leave out --to and --backup",
    );
  if (!flags.resume && !namesPast)
    throw new ExitError("usage", 'name the past, as in --to "10m ago" or --backup FILE');
  if (flags.otherCluster && flags.backup === undefined)
    throw new ExitError("usage", "--other-cluster has no effect without --backup");
  if (flags.backup === "-" && !flags.yes && !flags.dryRun)
    throw new ExitError(
      "usage",
      "--backup - takes standard input, so nothing can be asked: add --dry-run or --yes",
    );
}

/** Every answer names its cluster, whereas asking for that takes the right cluster:view. */
async function connect(flags: RevertFlags): Promise<Pick<Run, "client" | "cluster">> {
  let cluster = "";
  const client = clientOf(
    flags,
    (plain): Transport => ({
      subscribe: (...given) => plain.subscribe(...given),
      async send(request) {
        const response = await plain.send(request);
        cluster = response.header("caucus-cluster") ?? "";
        return response;
      },
    }),
  );
  await client.retention();
  return { client, cluster };
}

async function revert(run: Run): Promise<ExitName> {
  const { cluster, context, flags, selections } = run;
  const path = planPath(cluster, selections, planDirectory(flags.planDir, context.environment));
  const plan = await choosePlan(run, path);
  const isResumed = !plan.isDraft;
  try {
    const { counts } = plan.state;
    const writes = counts.create + counts.overwrite + counts.delete;
    const unrestored = await show(run, plan, writes);
    const review = writes > 0 ? await warnOfOwners(run, plan) : undefined;
    if (flags.dryRun || writes === 0) context.stderr.write("nothing was written\n");
    if (flags.dryRun) return "ok";
    if (writes > 0 && !flags.yes) await ask(run);
    const isIrreversible = review?.isIrreversible === true;
    if (writes > 0 && isResumed) await plan.save({ ...plan.state, isIrreversible });
    else if (writes > 0) await plan.adopt(path, isIrreversible);
    const changed = writes > 0 ? await execute(run, plan, writes, isResumed) : 0;
    if (changed + unrestored > 0)
      context.stderr.write(
        `the revert is incomplete: it has not restored ${keysText(changed + unrestored)}, listed above\n`,
      );
    const isKept = review === undefined || confirmKept(review, context);
    return changed + unrestored === 0 && isKept ? "ok" : "conditionFailed";
  } finally {
    if (plan.isDraft) await plan.remove();
  }
}

/** Returns how many permanent keys the plan leaves. */
async function show(
  { context: { stderr, stdout }, flags, isOpen, signal }: Run,
  plan: RevertPlan,
  writes: number,
): Promise<number> {
  const { counts, done, pastRevision, pastText, seenRevision } = plan.state;
  const shownMax = flags.dryRun || flags.json ? writes : SHOWN_WRITES_MAX;
  let unrestored = 0;
  let count = 0;
  for await (const step of plan.remaining()) {
    signal.throwIfAborted();
    if (step.wasPermanent) unrestored++;
    if (step.action === "leave" || count++ < shownMax)
      await printLines(stdout, flags, [isOpen ? withoutValues(step) : step], stepText);
  }
  if (isOpen && count > 0)
    stderr.write("the values are left out, because other users may be able to read the output\n");
  if (writes - done > shownMax)
    stderr.write(`… and ${writes - done - shownMax} more, which --dry-run lists\n`);
  const sums = Object.entries(counts).map(([action, count]) => `${action} ${count}`);
  const past = printable(`${pastText ?? `revision ${pastRevision}`}`);
  stderr.write(`from revision ${seenRevision} back to ${past}: ${sums.join(", ")}\n`);
  for await (const first of batchesOf(plan)) {
    if (first.length < writes)
      stderr.write(
        "this takes several transactions, so it is not atomic: others can see it half done\n",
      );
    break;
  }
  return unrestored;
}

/** Only Kubernetes can be recognized, and held to this advice. */
async function warnOfOwners(
  { client, context, flags }: Run,
  plan: RevertPlan,
): Promise<KubernetesReview & { readonly isIrreversible: boolean }> {
  const writes = new KubernetesWrites();
  // The objects that an earlier run has written may still be waiting for their owners.
  for await (const step of plan.steps())
    if (step.action !== "leave")
      writes.add(step.key, valueOfStep(step), step.action !== "create", rootOfStep(step));
  const review = await writes.review(clusterSource(client));
  applyReview(review, flags, context, "--only-missing");
  context.stderr.write(
    "stop the programs that own these keys first: they may act on a revert that is half done, or overwrite it with what they have cached\n",
  );
  // What an earlier run has deleted can't be judged any more, and older versions have left no verdict.
  const wasIrreversible = !plan.isDraft && (plan.state.isIrreversible ?? writes.mayReplace);
  return { ...review, isIrreversible: wasIrreversible || review.losses.length > 0 };
}

async function ask({ context, signal }: Run): Promise<void> {
  context.stderr.write("Go on? [y/N] ");
  if (/^y(es)?$/i.test((await firstLine(chunksOf("-", context, signal))) ?? "")) return;
  throw new ExitError(
    "usage",
    "nothing was written, because the answer was not y; --yes does not ask",
  );
}

/** Returns how many keys have changed since the plan was made, and are therefore not as it wanted. */
async function execute(
  { client, context: { stderr, stdout }, flags, selections, signal }: Run,
  plan: RevertPlan,
  writes: number,
  isResumed: boolean,
): Promise<number> {
  const bar = createProgressBar({ sink: stderr });
  let changed = 0;
  try {
    for await (const _ of executePlan(plan, client, fenceOf(flags))) {
      bar.update(plan.state.done, writes, `reverted ${keysText(plan.state.done)}`);
      if (signal.aborted) throw new ExitError("interrupted", "interrupted");
    }
    bar.end();
    // What an earlier run wrote may be long gone, and a key that failed its condition may be right anyway.
    if (isResumed || plan.state.conflicts > 0)
      for await (const step of unmetSteps(plan, clusterSource(client), selections)) {
        signal.throwIfAborted();
        changed++;
        const detail = "it has changed since the plan was made";
        const left: Step = { ...step, action: "leave", detail, put: undefined };
        await printLines(stdout, flags, [left], stepText);
      }
  } catch (thrown) {
    const { code, message, outcome } = CaucusError.from(thrown);
    const isUntouched = !isResumed && plan.state.done === 0 && outcome !== "unknown";
    if (isUntouched) await plan.remove();
    const state = isUntouched
      ? "nothing was written"
      : `${plan.state.done} of ${writes} keys are done; to finish the plan, give --resume in place of --to and --backup`;
    // The refusal of a quota ends with the fate of one transaction, which is not that of the revert.
    const cause =
      code === "quota_exceeded"
        ? `${message.replace(/; nothing was written$/, "")}; a revert can need more than its result does, so raise that quota until it is done`
        : message;
    throw new ExitError(
      signal.aborted ? "interrupted" : exitNameOf(thrown),
      `${cause} (${state})`,
      thrown,
    );
  } finally {
    bar.end();
  }
  if (isResumed && changed > 0)
    stderr.write(
      `the plan may have the only copy of those values, so it stays in ${await plan.setAside()}\n`,
    );
  else await plan.remove();
  const { counts, isIrreversible, seenRevision } = plan.state;
  const undo = isIrreversible
    ? "no revert undoes what Kubernetes now does outside the store"
    : `to undo this, revert --to ${seenRevision}`;
  stderr.write(
    `reverted ${keysText(writes - changed)}, and left ${changed + counts.leave}; ${undo}\n`,
  );
  return changed;
}
