/** `caucus service run`: a program that is registered for as long as it lives. */

import { setTimeout as sleep } from "node:timers/promises";
import { CaucusError, printable } from "@caucus/base";
import type { AnySchema, CliCommand, CommandContext, Exit, FlagsOf } from "@caucus/cli-base";
import { CLIENT_SCHEMA, clientOf } from "@caucus/cli-base/client";
import { hasTerminal } from "@caucus/cli-base/process";
import type { Registration } from "@caucus/client";
import { defineChange } from "../client/fence.ts";
import { reporter } from "../client/until-stopped.ts";
import { ENDING_SIGNALS, GuardedProgram, OTHER_SIGNALS } from "../locks/guarded-program.ts";
import { INSTANCE_SCHEMA, INTEGER, instanceOf, NAME, TEXT } from "./instance-flags.ts";
import { warnIfUnserved } from "./service-text.ts";

/** For so long at most, a signal is held back until the instance is out of traffic. */
const LEAVE_MS_MAX = 1_000;
/** Between SIGTERM and SIGKILL for what the command has left behind after a signal. */
const GRACE_MS = 2_000;

const RUN_SCHEMA = {
  id: { ...TEXT, defaultText: "a new one", doc: "The id of the instance." },
  ...INSTANCE_SCHEMA,
  ttlMs: {
    ...INTEGER,
    min: 1_000,
    unit: "ms",
    default: 10_000,
    doc: "The instance becomes critical after this long without a heartbeat.",
  },
  ...CLIENT_SCHEMA,
} as const satisfies AnySchema;

type RunFlags = FlagsOf<typeof RUN_SCHEMA>;

export const RUN_COMMAND: CliCommand = defineChange({
  name: "service run",
  summary: "runs a command, and registers it as a service while it runs",
  about: [
    "Registers an instance, starts the command, and sends heartbeats. With --http, --tcp or --grpc, the instance gets traffic only once that check passes too.",
    "The command can use standard input and output, but not /dev/tty, and Ctrl+Z does nothing. It keeps running while the cluster can't be reached, and its exit code becomes that of caucus.",
    "A signal that ends the command (SIGHUP only on a terminal) first deregisters the instance, and is then forwarded. If caucus is killed, so is the command, and the instance becomes critical after --ttl-ms.",
  ],
  positionals: [
    NAME,
    { name: "COMMAND", doc: "A program and its arguments, after --.", isRest: true },
  ],
  schema: RUN_SCHEMA,
  run: (flags, context, [name = "", ...argv]) => runRegistered(flags, context, name, argv),
});

async function runRegistered(
  flags: RunFlags,
  context: CommandContext,
  name: string,
  argv: readonly string[],
): Promise<Exit> {
  warnIfUnserved(context, { id: name, address: flags.address ?? "" });
  const starting = new AbortController();
  let running: { readonly program: GuardedProgram; readonly instance: Registration } | undefined;
  // Under nohup, SIGHUP must end nothing.
  const isAttached = hasTerminal();
  const onEnding = async (signal: NodeJS.Signals): Promise<void> => {
    if (signal === "SIGHUP" && !isAttached) return;
    if (running === undefined) return starting.abort();
    const { instance, program } = running;
    await Promise.race([instance.deregister(), sleep(LEAVE_MS_MAX, undefined, { ref: false })]);
    if (running !== undefined) program.askToEnd(signal);
  };
  const passOn = (signal: NodeJS.Signals): void => void running?.program.signal(signal);
  for (const signal of ENDING_SIGNALS) process.on(signal, onEnding);
  for (const signal of OTHER_SIGNALS) process.on(signal, passOn);
  try {
    await using instance = await clientOf(flags).register(name, {
      ...instanceOf(flags),
      id: flags.id,
      ttlMs: flags.ttlMs,
      signal: starting.signal,
      onInterrupted: reporter(context),
    });
    instance.signal.addEventListener("abort", () => {
      const { code, message } = CaucusError.from(instance.signal.reason);
      if (code === "aborted") return;
      context.stderr.write(
        `caucus: the command runs on, but is not registered: ${printable(message)}\n`,
      );
    });
    running = { instance, program: new GuardedProgram(argv, context.environment) };
    const endless = { signal: starting.signal, remainingMs: () => Number.POSITIVE_INFINITY };
    return await running.program
      .finished({ ...endless, ttlMs: flags.ttlMs, graceMs: GRACE_MS })
      .finally(() => {
        running = undefined;
      });
  } finally {
    for (const signal of ENDING_SIGNALS) process.off(signal, onEnding);
    for (const signal of OTHER_SIGNALS) process.off(signal, passOn);
  }
}
