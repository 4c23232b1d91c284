import { printable } from "@caucus/base";
import {
  type CliCommand,
  defineCommand,
  defineCommandGroup,
  jsonText,
  tableText,
} from "@caucus/cli-base";
import { CLIENT_SCHEMA, clientOf } from "@caucus/cli-base/client";

const STATUS: CliCommand = defineCommand({
  name: "cluster upgrade status",
  summary: "shows the state level (cluster version), and which members hold it back",
  about: [
    "An upgraded cluster uses new kinds of commands only once its state level has risen. That happens by itself once every member runs a version that knows the new level, and none has --hold-state-level. Until then you can return each node to its old version.",
    'A member with --hold-state-level reports the held level as the one that it knows. "caucus status" shows the version that each member runs.',
  ],
  schema: CLIENT_SCHEMA,
  async run(flags, context) {
    const client = clientOf(flags);
    const { members, stateLevel } = await client.cluster();
    const { upgrade } = await client.explain();
    if (flags.json) {
      const known = members.map(({ id, knownStateLevel }) => ({
        id,
        known_state_level: knownStateLevel ?? null,
      }));
      context.stdout.write(jsonText({ state_level: stateLevel, members: known, upgrade }));
      return "ok";
    }
    const rows = members.map(({ id, knownStateLevel }) => [
      `node ${id}`,
      knownStateLevel === undefined ? "not reported yet" : `knows ${knownStateLevel}`,
    ]);
    context.stdout.write(
      `${tableText(rows)}\n${upgrade.map((line) => `${printable(line)}\n`).join("")}`,
    );
    return "ok";
  },
});

export const UPGRADE_COMMAND: CliCommand = defineCommandGroup({
  name: "cluster upgrade",
  summary: "shows what the upgrade of a cluster is waiting for",
  about: [
    "See docs/operating/upgrades.md for how to upgrade, and for versions that can run together.",
  ],
  commands: [STATUS],
});
