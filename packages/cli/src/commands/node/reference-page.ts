/** docs/operating/configuration.md, generated from the schema so that it can't go out of date. */
import {
  type AnySchema,
  allowedText,
  defaultText,
  type OptionGroup,
  type OptionSpec,
  optionName,
} from "../../framework/command/option-schema.ts";
import { FURTHER_KEYS, IMPLIED_KEYS, REFUSED_KEYS } from "../../framework/config/toml-keys.ts";

const HEAD = `# Configuration of a node

<!-- Written by \`npm run fix\` from the schemas in packages/cli/src; changes here are lost. -->

Set an option of \`caucus node\` with a flag, an environment variable or, with few exceptions, in a configuration
file. The first of these that has a value counts:

1. the flag: \`--data-dir DIR\` or \`--data-dir=DIR\`; dashes and underscores are the same;
2. the environment variable: \`CAUCUS_\` and the name in capitals, like \`CAUCUS_DATA_DIR\`; empty ones are ignored;
3. the configuration file in TOML given by \`--conf FILE\`, \`--config FILE\` or \`CAUCUS_CONF\`: \`data_dir = "DIR"\`;
4. the default.

Unknown flags and keys are errors; the message says where the name stands and suggests the nearest known one. It is an
error to set an option twice in one place under two of its names. \`caucus config show\`, with the same flags, prints
every value and where it comes from. Paths are relative to the working directory. Paths and names must not have control
characters. Every file that Caucus parses may be UTF-8, with or without a byte order mark, or UTF-16 with one.

- \`CAUCUS_LOG\` is short for \`CAUCUS_LOG_LEVEL\`. If neither is set, the default level in \`RUST_LOG\` counts: \`info\` in
  \`info,hyper=debug\`. \`trace\` means \`debug\`, and \`off\` means \`silent\`.
- \`CAUCUS_NODE_ID\` is refused, because it could mean the label or the gossip name: use \`CAUCUS_ID\` or
  \`CAUCUS_NODE_NAME\`.
- An unknown \`CAUCUS_\` variable stops a command only if it is a near miss of a real one, like \`CAUCUS_DATADIR\`, or
  names an option of that command which must be a flag. Others, like \`CAUCUS_VERSION\`, cause a warning.
- Variables like \`CAUCUS_SERVICE_HOST\` and \`CAUCUS_PORT_7001_TCP\` are ignored: Kubernetes sets them for a service
  named caucus.

The configuration file of one of three nodes:

\`\`\`toml
node_id = 1
raft_addr = "127.0.0.1:7001"
http_addr = "127.0.0.1:8001"
join = ["127.0.0.1:7002", "127.0.0.1:7003"]
data_path = "data/node1"
forward_writes = true
dialects = ["raft-cluster"]
log_file = "logs/node1.log"
\`\`\`

A node answers HTTP requests for \`localhost\`, for IP addresses, and for the names in its own addresses, such as
\`--public-addr db1.example\`. If clients use another name, for example that of a container, a load balancer or a
Prometheus target, add it here; otherwise they get status 421:

\`\`\`toml
http_hosts = ["caucus.example", "node-1"]
\`\`\`
`;

/** Returns the page as Markdown. Only table rows may be longer than the line limit. */
export function referencePage(groups: readonly OptionGroup[]): string {
  return [
    HEAD,
    ...groups.flatMap(({ schema, title }) => [
      `## ${title}\n`,
      "| key | default | allowed | |",
      "|---|---|---|---|",
      ...Object.entries(schema).map(([field, spec]) => optionRow(field, spec)),
      "",
    ]),
    ...furtherKeys(groups),
  ].join("\n");
}

function optionRow(field: string, spec: OptionSpec): string {
  const names = [optionName(field), ...(spec.aliases ?? [])]
    .map((name) => name.replaceAll("-", "_"))
    .filter((name) => !FURTHER_KEYS.has(name));
  const only =
    spec.settableBy === "flag"
      ? " Only as a flag."
      : spec.settableBy === "flag-or-environment"
        ? " Not in a configuration file."
        : "";
  const cells = [
    names.map((name) => `\`${name}\``).join(", "),
    defaultText(spec) ?? "none",
    allowedText(spec),
    spec.doc + only,
  ];
  return `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |`;
}

function furtherKeys(groups: readonly OptionGroup[]): readonly string[] {
  const schema: AnySchema = Object.assign({}, ...groups.map((group) => group.schema));
  const same = [...FURTHER_KEYS].filter(([, field]) => schema[field] !== undefined);
  return [
    "## Further keys of a configuration file\n",
    "Names and sections from the configuration files of raft-cluster (examples/raft-cluster):\n",
    "| key | same as |",
    "|---|---|",
    ...same.map(([key, field]) => `| \`${key}\` | \`${keyOf(field)}\` |`),
    ...[...IMPLIED_KEYS].map(
      ([key, { factor, field, why }]) =>
        `| \`${key}\` | allowed if it is ${factor} times \`${keyOf(field)}\`: ${why} |`,
    ),
    ...[...REFUSED_KEYS].map(([key, reason]) => `| \`${key}\` | refused: ${reason} |`),
    "",
    "In a configuration file, `node_id` is the label, an integer. The flag `--node_id` is `node_name` here.",
    "",
  ];
}

function keyOf(field: string): string {
  return optionName(field).replaceAll("-", "_");
}
