import type { LogLevelBody } from "@caucus/api";
import { CaucusError, LOG_LEVELS } from "@caucus/base";
import { type CliCommand, ExitError, print, tableText } from "@caucus/cli-base";
import { accessOptions, askNodes, CLIENT_SCHEMA, type NodeRequest } from "@caucus/cli-base/client";
import { defineChange } from "../client/fence.ts";

const ALLOWED = LOG_LEVELS.join(", ");

export const LOG_LEVEL_COMMAND: CliCommand = defineChange({
  name: "node log-level",
  summary: "shows or changes the log level of running nodes",
  about: [
    "Shows the log level of each node at --endpoint, or changes it until the node restarts. On the node's own machine, SIGUSR2 switches to debug and back.",
  ],
  positionals: [{ name: "LEVEL", doc: `One of ${ALLOWED}.`, optional: true }],
  schema: {
    ...CLIENT_SCHEMA,
    endpoint: {
      ...CLIENT_SCHEMA.endpoint,
      doc: "HTTP addresses of the nodes. The command contacts all of them.",
    },
  },
  isChange: (_, [level]) => level !== undefined,
  async run(flags, context, [level], sources) {
    if (level !== undefined && !LOG_LEVELS.some((known) => known === level)) {
      throw new ExitError("usage", `LEVEL must be one of ${ALLOWED}, not ${JSON.stringify(level)}`);
    }
    const request: NodeRequest = {
      ...accessOptions(flags),
      ...(level !== undefined && { method: "PUT", body: { level } }),
      path: "/api/log-level",
      timeoutMs: flags.timeoutMs,
    };
    const answers = await Promise.allSettled(
      flags.endpoint.map(async (endpoint) => ({
        endpoint,
        ...(await askNodes<LogLevelBody>([endpoint], request)),
      })),
    );
    const nodes = answers.flatMap((answer) => ("value" in answer ? [answer.value] : []));
    const rows = nodes.map((node) => [node.endpoint, node.level, node.configured]);
    if (nodes.length > 0)
      print(context, flags, { nodes }, tableText([["NODE", "LEVEL", "CONFIGURED"], ...rows]));
    const errors = answers.flatMap((answer) =>
      "reason" in answer ? [CaucusError.from(answer.reason)] : [],
    );
    const refusal = errors.find(({ code }) => code !== "unavailable");
    if (refusal !== undefined) throw refusal;
    // The user did not choose the default endpoints, so not all of them need to exist.
    if (errors.length === 0 || (nodes.length > 0 && sources["endpoint"]?.kind === "default"))
      return "ok";
    throw new ExitError("unavailable", errors.map(({ message }) => message).join("; "));
  },
});
