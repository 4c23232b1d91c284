import {
  type AnySchema,
  type CommandHelp,
  EXIT_CODES,
  optionName,
  usageText,
  variableName,
  withSubcommands,
} from "@caucus/cli-base";
import { CLIENT_SCHEMA } from "@caucus/cli-base/client";
import { FENCE_SCHEMA } from "../src/commands/client/fence.ts";
import { COMMANDS, loadAll } from "../src/commands.ts";
import { codes, table } from "./markdown.ts";

const HEAD = `# Commands

<!-- Written by \`npm run fix\` from the commands in packages/cli/src; changes here are lost. -->

\`caucus COMMAND --help\` explains a command, with the default and the range of each option. Many commands share the
option groups [*client*](#client-options), to reach a cluster, [*fencing*](#fencing-options), to write under a lock, or
[*node*](../operating/configuration.md), to configure a node.
`;
const OF_CLIENT: AnySchema = CLIENT_SCHEMA;

export async function commandsPage(): Promise<string> {
  const all = await loadAll(COMMANDS);
  const section = (title: string, commands: readonly CommandHelp[]): string =>
    `## ${title}\n\n${table(["command", "what it does", "options and *option groups*"], commands.flatMap(rowsOf))}`;
  const exits = Object.values(EXIT_CODES).map(({ code, doc }) => [`${code}`, doc]);
  return [
    HEAD,
    section(
      "Single commands",
      all.filter(({ isForDemos, subcommands }) => subcommands.length === 0 && !isForDemos),
    ),
    ...all
      .filter(({ subcommands }) => subcommands.length > 0)
      .map((group) =>
        section(
          `caucus ${group.name}`,
          group.subcommands.filter(({ isForDemos }) => !isForDemos),
        ),
      ),
    section(
      "Commands for local demos",
      withSubcommands(all).filter(({ isForDemos }) => isForDemos),
    ),
    `## Client options\n\n${meaningsOf(OF_CLIENT)}`,
    `## Fencing options\n\n${meaningsOf(FENCE_SCHEMA)}`,
    `## Exit codes\n\n${table(["exit code of `caucus`", "meaning"], exits)}`,
  ].join("\n");
}

function rowsOf(command: CommandHelp): string[][] {
  const { schema, subcommands, summary } = command;
  if (subcommands.length > 0) return subcommands.flatMap(rowsOf);
  const isClient = Object.keys(OF_CLIENT).every((field) => field === "json" || field in schema);
  const isFenced = Object.keys(FENCE_SCHEMA).every((field) => field in schema);
  const own = Object.keys(schema).filter(
    (field) => !(isClient && field in OF_CLIENT) && !(isFenced && field in FENCE_SCHEMA),
  );
  const options = [
    ...own.map((field) => namesOf(schema, field)),
    isFenced ? "*fencing*" : "",
    isClient ? "*client*" : "",
  ];
  const shown = "exitWithParent" in schema ? "*node*" : options.filter(Boolean).join(", ");
  return [[codes([usageText(command).replace(" [OPTIONS]", "")]), summary, shown]];
}

function meaningsOf(schema: AnySchema): string {
  const rows = Object.entries(schema).map(([field, { doc }]) => [namesOf(schema, field), doc]);
  return table(["command-line option", "meaning"], rows);
}

function namesOf(schema: AnySchema, field: string): string {
  const spec = schema[field];
  return [optionName(field), ...(spec?.aliases ?? [])]
    .map((name) => codes([spec?.settableBy === "environment" ? variableName(name) : `--${name}`]))
    .join(" or ");
}
