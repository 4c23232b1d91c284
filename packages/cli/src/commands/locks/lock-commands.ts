/** `caucus lock` and `caucus elect`: run a program while holding a lock, or show who holds it. */

import { hostname } from "node:os";
import { assert, printable } from "@caucus/base";
import {
  type AnySchema,
  type CliCommand,
  type CommandContext,
  defineCommand,
  type Environment,
  type Exit,
  ExitError,
  type FlagsOf,
  optionName,
  print,
  printLines,
  type Sources,
  shownValue,
} from "@caucus/cli-base";
import { accessVariables, CLIENT_SCHEMA, clientOf } from "@caucus/cli-base/client";
import { hasTerminal, type JobProcess } from "@caucus/cli-base/process";
import {
  type Client,
  type HeldLock,
  type Holder,
  LOCK_TTL_MS,
  type LockOptions,
  TTL_RANGE,
} from "@caucus/client";
import { aborted, reporter, untilStopped } from "../client/until-stopped.ts";
import { ENDING_SIGNALS, GuardedProgram, OTHER_SIGNALS } from "./guarded-program.ts";
import { processesText, WAITER_TITLE } from "./leftover-work.ts";

// The locks within which this process runs, as the `caucus lock` commands around it have told it.

/** `TOKEN:NAME` of the locks around the innermost one. It is no option, so it lacks their prefix. */
const OUTER = "OUTER_CAUCUS_LOCKS";

function entryOf(name: string, token: number | string): string {
  return `${token}:${Buffer.from(name).toString("base64url")}`;
}

function enclosing(environment: Environment): readonly string[] {
  const { CAUCUS_LOCK: name, CAUCUS_LOCK_TOKEN: token, [OUTER]: outer } = environment;
  return name && token ? [...(outer?.split(" ") ?? []), entryOf(name, token)] : [];
}

/** The variables for a command that runs under this lock. */
function lockVariables(environment: Environment, name: string, token: number): Environment {
  const outer = enclosing(environment).join(" ");
  return { ...(outer && { [OUTER]: outer }), CAUCUS_LOCK: name, CAUCUS_LOCK_TOKEN: `${token}` };
}

/** Whether the lock is held by a command around this process, which would wait for it in turn. */
async function isInside(client: Client, environment: Environment, name: string): Promise<boolean> {
  const entries = enclosing(environment);
  if (!entries.some((entry) => entry.endsWith(entryOf(name, "")))) return false;
  const { holder } = await client.showLock(name);
  return holder !== undefined && entries.includes(entryOf(name, holder.token));
}

const NAME = { name: "NAME", doc: "1 to 1,024 bytes of UTF-8." } as const;
const COMMAND = {
  name: "COMMAND",
  doc: "A program and its arguments. Default: print the fencing token, and hold the lock until a signal arrives.",
  optional: true,
  isRest: true,
} as const;

const ABOUT_COMMAND = [
  "The command finds the name and the fencing token in CAUCUS_LOCK and CAUCUS_LOCK_TOKEN. caucus kv reads them, and writes only while they are valid.",
  "Signals are forwarded to the command (SIGHUP only on a terminal), and its exit code becomes that of caucus. The command can use standard input and output, but not /dev/tty, and Ctrl+Z does nothing.",
  "If the lock is lost or can't be renewed, all processes of the command get SIGTERM, then SIGKILL before the lease can expire, and caucus exits with 12. After a signal, too, they are ended before the lock passes on. If the command ends by itself, what it leaves running keeps the lock, unless that has called setsid.",
];

const NOTICE_AFTER_MS = 1_000;

const TIME = { type: "integer", min: 0, unit: "ms", settableBy: "flag" } as const;

const LOCK_SCHEMA = {
  ttlMs: {
    ...TIME,
    ...TTL_RANGE,
    default: LOCK_TTL_MS,
    doc: "How long the lock stays held if this process dies or hangs.",
  },
  waitMs: {
    ...TIME,
    defaultText: "for ever",
    doc: "How long to wait for the lock before exiting with 11. With 0, the command tries only once.",
  },
  graceMs: {
    ...TIME,
    default: 2_000,
    doc: "The time between SIGTERM and SIGKILL. When renewals fail, it is at most a quarter of --ttl-ms.",
  },
  observe: {
    type: "flag",
    settableBy: "flag",
    doc: "Does not compete, but prints the current holder, and each new one.",
  },
  ...CLIENT_SCHEMA,
} as const satisfies AnySchema;

type LockFlags = FlagsOf<typeof LOCK_SCHEMA>;

export const LOCK_COMMAND: CliCommand = defineCommand({
  name: "lock",
  summary: "runs a command while holding a lock",
  about: [
    "Waits for the lock, runs the command, and releases the lock. Whoever may read the lock sees the host name and process id of this caucus.",
    ...ABOUT_COMMAND,
  ],
  positionals: [NAME, COMMAND],
  schema: LOCK_SCHEMA,
  run: (flags, context, [name = "", ...argv], sources) =>
    flags.observe
      ? observe(flags, context, [name, ...argv], sources)
      : hold(flags, context, { name, value: `${hostname()} pid ${process.pid}`, argv }),
});

export const ELECT_COMMAND: CliCommand = defineCommand({
  name: "elect",
  otherWords: ["campaign", "election"],
  summary: "runs a command while leading an election, or observes who leads",
  about: [
    "An election is a lock whose holder publishes a value, such as its address.",
    ...ABOUT_COMMAND,
  ],
  positionals: [
    NAME,
    {
      name: "VALUE",
      doc: "What observers see, such as an address. Required without --observe.",
      optional: true,
    },
    COMMAND,
  ],
  schema: LOCK_SCHEMA,
  async run(flags, context, [name = "", ...rest], sources) {
    if (flags.observe) return observe(flags, context, [name, ...rest], sources);
    const [value, ...argv] = rest;
    if (value !== undefined) return hold(flags, context, { name, value, argv });
    throw new ExitError("usage", "VALUE is missing; to see who leads, use --observe");
  },
});

async function observe(
  flags: LockFlags,
  context: CommandContext,
  [name = "", extra]: readonly string[],
  sources: Sources,
): Promise<Exit> {
  for (const field of ["ttlMs", "waitMs", "graceMs"] as const) {
    if (sources[field]?.kind !== "flag") continue;
    throw new ExitError(
      "usage",
      `--${optionName(field)} has no effect with --observe, which takes no lock`,
    );
  }
  if (extra !== undefined) {
    throw new ExitError("usage", `--observe takes only NAME, not ${JSON.stringify(extra)}`);
  }
  const textOf = (holder: Holder | undefined): string =>
    holder
      ? printable(`token ${holder.token}  lease ${holder.lease}  ${shownValue(holder)}`).trimEnd()
      : "nobody";
  return untilStopped(context, (lasting) =>
    printLines(context.stdout, flags, clientOf(flags).observe(name, lasting), textOf),
  );
}

interface Job {
  readonly name: string;
  readonly value: string;
  readonly argv: readonly string[];
}

function lockOptions({ ttlMs, waitMs }: LockFlags): LockOptions {
  return { ttlMs, waitMs };
}

async function hold(flags: LockFlags, context: CommandContext, job: Job): Promise<Exit> {
  if (await isInside(clientOf(flags), context.environment, job.name)) {
    const problem = `this command runs inside the lock ${JSON.stringify(job.name)}, so it would wait for itself`;
    if (flags.waitMs === undefined)
      throw new ExitError("usage", `${problem}; if it outlives that holder, give --wait-ms`);
    context.stderr.write(`caucus: ${printable(problem)}, unless it outlives that holder\n`);
    process.title = WAITER_TITLE;
  }
  if (job.argv.length > 0) return holdForProgram(flags, context, job);
  const announce = ({ lease, name, signal, token }: HeldLock): Promise<never> => {
    print(context, flags, { name, token, lease }, `token ${token}`);
    return aborted(signal);
  };
  return untilStopped(context, (lasting) =>
    clientOf(flags).elect(job.name, job.value, announce, { ...lockOptions(flags), ...lasting }),
  );
}

async function holdForProgram(
  flags: LockFlags,
  context: CommandContext,
  { argv, name, value }: Job,
): Promise<Exit> {
  const waiting = new AbortController();
  let program: GuardedProgram | undefined;
  const passOn = (signal: NodeJS.Signals): void => {
    if (program === undefined) waiting.abort();
    else if (ENDING_SIGNALS.includes(signal)) program.askToEnd(signal);
    else program.signal(signal);
  };
  const notice = setTimeout(() => {
    if (context.stderr.isTTY) context.stderr.write(`caucus: waiting for ${JSON.stringify(name)}\n`);
  }, NOTICE_AFTER_MS);
  const run = ({ remainingMs, signal, token }: HeldLock): Promise<number> => {
    assert(remainingMs !== undefined, "the client tells how long a lock lasts");
    clearTimeout(notice);
    program = new GuardedProgram(argv, {
      ...context.environment,
      ...accessVariables(flags),
      CAUCUS_ENDPOINT: flags.endpoint.join(),
      ...lockVariables(context.environment, name, token),
    });
    for (const other of OTHER_SIGNALS) process.on(other, passOn);
    const { graceMs, ttlMs } = flags;
    const onLeftovers = (left: readonly JobProcess[]): void =>
      void context.stderr.write(`caucus: ${printable(leftoversText(left))}\n`);
    return program.finished({ signal, remainingMs, ttlMs, graceMs, onLeftovers });
  };
  // Under nohup, SIGHUP must end nothing.
  const isAttached = hasTerminal();
  const onEnding = (signal: NodeJS.Signals): void => {
    if (signal !== "SIGHUP" || isAttached) passOn(signal);
  };
  for (const signal of ENDING_SIGNALS) process.on(signal, onEnding);
  try {
    const options = {
      ...lockOptions(flags),
      signal: waiting.signal,
      onInterrupted: reporter(context),
    };
    return await clientOf(flags).elect(name, value, run, options);
  } finally {
    clearTimeout(notice);
    for (const signal of [...ENDING_SIGNALS, ...OTHER_SIGNALS])
      process.off(signal, passOn).off(signal, onEnding);
  }
}

function leftoversText(left: readonly JobProcess[]): string {
  return `the command has ended, but the lock stays held until these processes end: ${processesText(left)}; start a daemon with setsid`;
}
