/**
 * `caucus config`: shows the settings of a node from all sources, or a reference of all its
 * options.
 */

import {
  type AnySchema,
  type CliCommand,
  type CommandContext,
  defineCommand,
  defineCommandGroup,
  describeSource,
  type ExitName,
  type FlagsOf,
  jsonText,
  type OptionValue,
  optionName,
  type Sources,
  tableText,
} from "@caucus/cli-base";
import { refuseTwoDirectories } from "@caucus/daemon";
import {
  checkNodeOptions,
  declaredServices,
  describeService,
  NODE_GROUPS,
  NODE_SCHEMA,
  type NodeFlags,
  planMemory,
  resolveAgentSettings,
  resolveMemberSettings,
  withOwnAddresses,
} from "@caucus/daemon/options";
import { referencePage } from "./reference-page.ts";

const SHOW_ONLY = {
  json: { type: "flag", settableBy: "flag", doc: "Prints JSON for programs." },
} as const satisfies AnySchema;

const SHOW_SCHEMA = { ...NODE_SCHEMA, ...SHOW_ONLY } as const satisfies AnySchema;

type ShowFlags = FlagsOf<typeof SHOW_SCHEMA>;

const SHOW_COMMAND: CliCommand = defineCommand({
  name: "config show",
  summary: "prints every option of a node, its value, and where the value comes from",
  about: [
    "Takes the options of caucus node, reads the same environment and configuration file, and reports the same errors, but starts nothing.",
    "Addresses, sizes and the data directory are marked as derived if they follow from other options or from the container's limit.",
  ],
  schema: SHOW_SCHEMA,
  groups: [...NODE_GROUPS, { title: "Output", schema: SHOW_ONLY }],
  check: checkNodeOptions,
  run: runShow,
});

const REFERENCE_COMMAND: CliCommand = defineCommand({
  name: "config reference",
  summary: "prints docs/operating/configuration.md: every option of a node",
  about: ["Prints every option of a node as Markdown, as in docs/operating/configuration.md."],
  schema: {},
  run: async (_values, { stdout }) => {
    stdout.write(referencePage(NODE_GROUPS));
    return "ok";
  },
});

export const CONFIG_COMMAND: CliCommand = defineCommandGroup({
  name: "config",
  summary: "shows the configuration of a node and where it comes from",
  about: [
    "Flags take precedence over the environment, the environment over the configuration file, and the file over defaults.",
  ],
  commands: [SHOW_COMMAND, REFERENCE_COMMAND],
});

interface Shown {
  readonly key: string;
  /** Null if it is not set and can't be derived from other options. */
  readonly value: OptionValue | null;
  readonly source: string;
  /**
   * The flag, the environment variable, or the file and line that sets the option; null if none
   * does.
   */
  readonly from: string | null;
}

async function runShow(
  flags: ShowFlags,
  { stdout, version }: CommandContext,
  _positionals: readonly string[],
  sources: Sources,
): Promise<ExitName> {
  refuseTwoDirectories(flags, sources);
  const shown = await settingsOf(flags, version, sources);
  stdout.write(flags.json ? jsonText({ settings: shown }) : readableText(shown));
  return "ok";
}

/** Rejects if the node would refuse to start with these settings. */
async function settingsOf(flags: ShowFlags, version: string, sources: Sources): Promise<Shown[]> {
  const { scaled } = planMemory(flags, sources);
  const resolved = await withOwnAddresses(flags);
  const derived = derivedValues(resolved, version);
  const used: typeof derived = { ...resolved, ...scaled, services: undefined };
  const services = declaredServices(flags.services).map(describeService);
  return Object.keys(NODE_SCHEMA).map((field) => {
    const source = sources[field] ?? { kind: "default" };
    const said = field === "services" ? services : flags[field as keyof NodeFlags];
    const value = used[field] ?? said ?? derived[field] ?? null;
    const isDerived = value !== said && value !== null;
    return {
      key: optionName(field).replaceAll("-", "_"),
      value,
      source: isDerived ? "derived" : source.kind,
      from: describeSource(source) ?? null,
    };
  });
}

/** Values derived from other options, for options that are not set. */
function derivedValues(flags: NodeFlags, version: string): Readonly<Record<string, OptionValue>> {
  const isMember = flags.id !== undefined;
  const member = isMember ? resolveMemberSettings(flags, flags.id, version) : undefined;
  const { addresses } = member ?? resolveAgentSettings(flags, version);
  return {
    apiAddr: [addresses.api, ...(addresses.moreApi ?? [])].join(),
    gossipAddr: addresses.gossip,
    ...(member === undefined
      ? {}
      : {
          rpcAddr: addresses.rpc,
          nodeName: `node-${member.node.label}`,
          dataDir: member.node.dataDirectory,
        }),
  };
}

function readableText(shown: readonly Shown[]): string {
  const rows = shown.flatMap(({ from, key, source, value }) => {
    const isSeveral = key === "services" && Array.isArray(value) && value.length > 0;
    const texts: readonly string[] = isSeveral ? value : [value === null ? "-" : valueText(value)];
    return texts.map((text) => [key, text, from ?? source]);
  });
  return `${tableText([["KEY", "VALUE", "FROM"], ...rows])}\n`;
}

function valueText(value: OptionValue): string {
  if (!Array.isArray(value)) return String(value);
  return value.length === 0 ? "(none)" : value.join(",");
}
