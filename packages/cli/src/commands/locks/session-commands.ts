import { type CliCommand, defineCommandGroup, ExitError, print } from "@caucus/cli-base";
import { CLIENT_SCHEMA, clientOf } from "@caucus/cli-base/client";
import { integerArgument } from "../client/arguments.ts";
import { defineChange } from "../client/fence.ts";

const OPEN = defineChange({
  name: "session open",
  summary: "opens a session for idempotent retries, and prints its id",
  about: ["The session ends after ten minutes without a write."],
  schema: CLIENT_SCHEMA,
  async run(flags, context) {
    const opened = await clientOf(flags).sessions.open();
    print(context, flags, opened, `${opened.session}`);
    return "ok";
  },
});

const CLOSE = defineChange({
  name: "session close",
  summary: "closes an idempotency session",
  about: [
    "Closes the session, whose writes are refused from then on. Exits with 8 if it does not exist.",
  ],
  positionals: [{ name: "ID", doc: "What caucus session open has printed." }],
  schema: CLIENT_SCHEMA,
  async run(flags, context, [id = ""]) {
    const closed = await clientOf(flags).sessions.close(integerArgument("ID", id));
    if (!closed) throw new ExitError("notFound", `session ${id} does not exist`);
    print(context, flags, { closed }, `session ${id} is closed`);
    return "ok";
  },
});

export const SESSION_COMMAND: CliCommand = defineCommandGroup({
  name: "session",
  summary: "makes retried writes idempotent: open, close",
  about: [
    "To make caucus kv put, delete and txn safe to retry, give them --session ID --sequence N, with N counted from 1. If one exits with 6 or 9, run it again with the same N: it takes effect once, and prints its first result.",
  ],
  commands: [OPEN, CLOSE],
});
