/** `caucus kv revert`: plans, shows, asks, and then writes. */
import { resolve } from "node:path";
import { CaucusError, printable } from "@caucus/base";
import type { Client, Transport } from "@caucus/client";
import {
  type CliCommand,
  type CommandContext,
  defineCommand,
} from "../../framework/command/command.ts";
import { ExitError, type ExitName, exitNameOf } from "../../framework/command/exit-codes.ts";
import { createProgressBar } from "../../framework/progress-bar.ts";
import { bytesOf, firstLine, interruptible } from "../backup/interruptible.ts";
import { CLIENT_SCHEMA, type ClientFlags, clientOf } from "../client/client-schema.ts";
import { FENCE_SCHEMA, type FenceFlags, fenceOf } from "../client/fence.ts";
import { type GivenRevision, resolveRevision, revisionOption } from "../client/given-revision.ts";
import { printLines } from "../client/output.ts";
import { keysText } from "../export/key-lines.ts";
import { BACKUP_OPTION, withKeySource } from "./backup-option.ts";
import { differences } from "./differences.ts";
import { batchesOf, executePlan } from "./execute-plan.ts";
import { clusterSource } from "./key-source.ts";
import { planPath, RevertPlan } from "./revert-plan.ts";
import { type Step, stepOf, stepText } from "./revert-steps.ts";

/** More lines would push the question's context off the screen. */
const SHOWN_WRITES_MAX = 40;

interface RevertFlags extends ClientFlags, FenceFlags {
  readonly to: GivenRevision | undefined;
  readonly backup: string | undefined;
  readonly otherCluster: boolean;
  readonly all: boolean;
  readonly oneByOne: boolean;
  readonly dryRun: boolean;
  readonly yes: boolean;
  readonly planDir: string | undefined;
}

interface Run {
  readonly flags: RevertFlags;
  readonly context: CommandContext;
  readonly prefix: string;
  readonly client: Client;
  readonly cluster: string;
  readonly signal: AbortSignal;
}

export const REVERT: CliCommand = defineCommand<RevertFlags>({
  name: "kv revert",
  otherWords: ["undo", "rollback"],
  summary: "makes the keys of a prefix equal to their past",
  about: [
    "Shows what it would do, and asks. Then it makes ordinary writes under your rights, so watchers see them, and they can be reverted too. Keys get their old values and flags.",
    "It leaves keys that have or had a lease or a lock, and lists them. It also leaves keys that have changed since it looked, and then exits with 11.",
    "Many keys take several transactions, so others can see a revert that is half done. After an interruption, the same command resumes its plan, with the same revisions.",
  ],
  positionals: [{ name: "PREFIX", doc: "Reverts the keys that start with this.", optional: true }],
  schema: {
    to: revisionOption("The past to go back to.", "the last revision of --backup", "revision"),
    backup: BACKUP_OPTION,
    otherCluster: {
      type: "flag",
      settableBy: "flag",
      doc: "Takes a backup of another cluster, such as the one that this one was restored from.",
    },
    all: { type: "flag", settableBy: "flag", doc: "Reverts all keys, instead of a PREFIX." },
    oneByOne: {
      type: "flag",
      settableBy: "flag",
      doc: "Writes each key in a revision of its own, which Kubernetes needs. Keys below /registry/ get that anyway.",
    },
    dryRun: { type: "flag", settableBy: "flag", doc: "Prints every step, and writes nothing." },
    yes: { type: "flag", settableBy: "flag", doc: "Does not ask." },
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
  },
  async run(flags, context, [prefix = ""]) {
    checkFlags(flags, prefix);
    const connected = await connect(flags);
    return interruptible((signal) => revert({ flags, context, prefix, signal, ...connected }));
  },
});

function checkFlags(flags: RevertFlags, prefix: string): void {
  fenceOf(flags);
  // An empty variable in a script must not revert everything.
  if (flags.all !== (prefix === ""))
    throw new ExitError("usage", "give either a PREFIX that is not empty, or --all");
  if (flags.to === undefined && flags.backup === undefined)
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
  const { cluster, context, flags, prefix } = run;
  const path = planPath(cluster, prefix, flags.planDir, context.environment);
  const found = await RevertPlan.find(path);
  if (found !== undefined) {
    const { done, request } = found.state;
    if (request !== requestOf(flags))
      throw new ExitError(
        "refused",
        `a revert of this prefix was interrupted: resume it with ${printable(request)}, or delete its plan, the folder ${path}`,
      );
    context.stderr.write(
      `resuming the plan ${path}, of which ${keysText(done)} ${done === 1 ? "is" : "are"} done; delete that folder to begin anew\n`,
    );
  }
  const plan = found ?? (await draft(run, path));
  try {
    const writes = await show(run, plan);
    if (flags.dryRun || writes === 0) return "ok";
    if (!flags.yes) await ask(run);
    if (found === undefined) await plan.adopt(path);
    return await execute(run, plan, writes);
  } finally {
    if (plan.path !== path) await plan.remove();
  }
}

function requestOf({ backup, oneByOne, to }: RevertFlags): string {
  const given = { "--backup": backup === "-" ? backup : backup && resolve(backup), "--to": to };
  return Object.entries(given)
    .flatMap(([name, value]) => (value === undefined ? [] : `${name} ${JSON.stringify(value)}`))
    .concat(oneByOne ? ["--one-by-one"] : [])
    .join(" ");
}

function draft(
  { client, cluster, context, flags, prefix, signal }: Run,
  path: string,
): Promise<RevertPlan> {
  return withKeySource({ backup: flags.backup, client, prefix }, context, async (past) => {
    if ((past.origin ?? cluster) !== cluster && !flags.otherCluster)
      throw new ExitError(
        "refused",
        `the backup is of cluster ${past.origin}, but this is ${printable(cluster)}; --other-cluster takes it anyway`,
      );
    const present = clusterSource(client, { prefix });
    const pastRevision = (await resolveRevision(flags.to, past, context)) ?? (await past.latest());
    const seenRevision = await present.latest();
    const bar = createProgressBar({ sink: context.stderr });
    let read = 0;
    async function* counted<Page extends readonly unknown[]>(
      pages: AsyncIterable<Page>,
    ): AsyncGenerator<Page> {
      for await (const page of pages) {
        signal.throwIfAborted();
        read += page.length;
        bar.update(read, undefined, `comparing: ${read} records read`);
        yield page;
      }
    }
    async function* steps(): AsyncGenerator<Step> {
      for await (const each of differences(
        counted(past.pages(pastRevision)),
        counted(present.pages(seenRevision)),
      ))
        yield stepOf(each);
    }
    const head = {
      request: requestOf(flags),
      pastRevision,
      seenRevision,
      isOneByOne: flags.oneByOne,
    };
    return RevertPlan.draft(path, head, steps()).finally(() => bar.end());
  });
}

/** Returns the number of keys that the whole plan writes. */
async function show(
  { context: { stderr, stdout }, flags, signal }: Run,
  plan: RevertPlan,
): Promise<number> {
  const { counts, done, pastRevision, seenRevision } = plan.state;
  const writes = counts.create + counts.overwrite + counts.delete;
  const shownMax = flags.dryRun || flags.json ? writes : SHOWN_WRITES_MAX;
  async function* shown(): AsyncGenerator<Step> {
    let count = 0;
    for await (const step of plan.remaining()) {
      signal.throwIfAborted();
      if (step.action === "leave" || count++ < shownMax) yield step;
    }
  }
  await printLines(stdout, flags, shown(), stepText);
  if (writes - done > shownMax)
    stderr.write(`… and ${writes - done - shownMax} more, which --dry-run lists\n`);
  const sums = Object.entries(counts).map(([action, count]) => `${action} ${count}`);
  const of = flags.backup === undefined ? "" : " of the backup";
  stderr.write(
    `from revision ${seenRevision} back to revision ${pastRevision}${of}: ${sums.join(", ")}\n`,
  );
  for await (const first of batchesOf(plan)) {
    if (first.length < writes)
      stderr.write(
        "this takes several transactions, so it is not atomic: others can see it half done\n",
      );
    break;
  }
  if (flags.dryRun || writes === 0) stderr.write("nothing was written\n");
  return writes;
}

async function ask({ context, signal }: Run): Promise<void> {
  context.stderr.write("Go on? [y/N] ");
  if (/^y(es)?$/i.test((await firstLine(bytesOf("-", context, signal))) ?? "")) return;
  throw new ExitError(
    "usage",
    "nothing was written, because the answer was not y; --yes does not ask",
  );
}

async function execute(
  { client, context: { stderr, stdout }, flags, signal }: Run,
  plan: RevertPlan,
  writes: number,
): Promise<ExitName> {
  const bar = createProgressBar({ sink: stderr });
  const isFirstRun = plan.state.session === undefined;
  try {
    for await (const changed of executePlan(plan, client, fenceOf(flags))) {
      if (changed.length > 0) bar.end();
      const detail = "it has changed since the plan was made";
      await printLines(
        stdout,
        flags,
        changed.map((step): Step => ({ ...step, action: "leave", detail, put: undefined })),
        stepText,
      );
      bar.update(plan.state.done, writes, `reverted ${keysText(plan.state.done)}`);
      if (signal.aborted) throw new ExitError("interrupted", "interrupted");
    }
  } catch (thrown) {
    const { message, outcome } = CaucusError.from(thrown);
    const isUntouched = isFirstRun && plan.state.done === 0 && outcome !== "unknown";
    if (isUntouched) await plan.remove();
    const state = isUntouched
      ? "nothing was written"
      : `${plan.state.done} of ${writes} keys are done; the same command resumes the plan`;
    throw new ExitError(
      signal.aborted ? "interrupted" : exitNameOf(thrown),
      `${message} (${state})`,
      thrown,
    );
  } finally {
    bar.end();
  }
  await plan.remove();
  const { conflicts, counts, seenRevision } = plan.state;
  stderr.write(
    `reverted ${keysText(writes - conflicts)}, and left ${conflicts + counts.leave}; to undo this, revert --to ${seenRevision}\n`,
  );
  return conflicts === 0 ? "ok" : "conditionFailed";
}
