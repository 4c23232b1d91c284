/** docs/operating/configuration.md, generated from the schema so that it can't go out of date. */
import {
  type AnySchema,
  allowedText,
  defaultText,
  FURTHER_KEYS,
  IMPLIED_KEYS,
  type OptionGroup,
  type OptionSpec,
  optionName,
  REFUSED_KEYS,
  rulesText,
} from "@caucus/cli-base";

const HEAD = `# Configuration of a node

<!-- Written by \`npm run fix\` from the schemas in packages/daemon/src/options; changes here are lost. -->

Set an option of \`caucus node\` with a flag (\`--data-dir DIR\` or \`--data-dir=DIR\`), an environment variable
(\`CAUCUS_\` and the name in capitals, like \`CAUCUS_DATA_DIR\`) or, with few exceptions, in a configuration file in TOML
(\`data_dir = "DIR"\`). Name that file with \`--conf\`, \`--config\` or \`CAUCUS_CONF\`. A flag overrides a variable, which
overrides the file. To see which one won, run \`caucus config show\` with the node's flags: it prints each value and where
it comes from.

In flags, dashes and underscores are the same. Empty variables are ignored. Paths are relative to the working directory,
and \`~\` is not expanded. Text files are read as UTF-8, or UTF-16 with a byte order mark.

So that mistakes don't go unnoticed, a node rejects unknown flags and keys, and an option that is set twice in one
place. It checks the environment too:

- \`CAUCUS_NODE_ID\` is refused, because it could mean the node id or the gossip name: use \`CAUCUS_ID\` or
  \`CAUCUS_NODE_NAME\`.
- An unknown \`CAUCUS_\` variable causes a warning, or an error if it is a near miss, like \`CAUCUS_DATADIR\`, or names an
  option that must be a flag. Those that Kubernetes sets for a service are ignored.

This configuration file starts the first of three members:

\`\`\`toml
node_id = 1
listen = "127.0.0.1:10001"
join = ["127.0.0.1:10002", "127.0.0.1:10003"]
data_dir = "data/node1"
http_hosts = ["caucus.example"]
\`\`\`

## Several addresses

\`listen\`, \`api_addr\`, \`dns_addr\` and \`etcd_addr\` take several addresses, separated by commas, or as an array in a
file. This member serves its network and its own machine:

\`\`\`toml
listen = ["10.0.0.1:10000", "127.0.0.1:10000"]
etcd_addr = ["10.0.0.1:2379", "127.0.0.1:2379"]
\`\`\`

- The node advertises only the first address of each list, and gossips only on the first of \`listen\`.
- All addresses of an option share its limits, such as those on connections and rates.
- Without a secret, each address beyond loopback needs \`--insecure\`. With one, all addresses demand TLS and
  credentials, except where [an agent serves plain HTTP](security.md#containers-on-a-bridge).
- If the node can't listen on one of them, it does not start.

## One file for many machines

In each of a node's own addresses, and in \`public_addr\`, an interface or a network may stand in place of the host.
The node looks up the address when it starts, so restart it if that changes.

| written as | means |
|---|---|
| \`eth0:8301\` | the IPv4 address of that interface, or its IPv6 address if it has none. Link-local IPv6 addresses never count |
| \`10.0.0.0/8:8301\`, \`[fd00::/8]:8301\` | the address that this machine has in that network |

If several addresses match, the node lists them and exits with 2. If none does, it lists those of the machine and exits
with 3, after which systemd tries again.

- A host name wins over an interface of the same name if it resolves to this machine, and in the two public addresses
  if it resolves at all. There, a name is also a host name while no such interface exists. A network leaves no doubt,
  and needs no DNS query.
- An interface must be up. On Linux, it needs no carrier, so a bridge counts before its first container starts, unless
  you have installed without the optional package \`koffi\`.
- A systemd unit with \`RestrictAddressFamilies\` must allow \`AF_NETLINK\`.
`;

/** The head of the page explains these types once, whereas `--help` does so for each option. */
const SHORT_TYPES: Partial<Record<OptionSpec["type"], string>> = {
  path: "path",
  address: "host:port",
  "address-list": "host:port, …",
  "host-list": "host, …",
  flag: "boolean",
};

/** Returns the page as Markdown. Only table rows may be longer than the line limit. */
export function referencePage(groups: readonly OptionGroup[]): string {
  return [
    HEAD,
    ...groups.flatMap(({ about, schema, title }) => [
      `## ${title}\n`,
      ...(about === undefined ? [] : [`${about.replace(/(.{100,118}) /g, "$1\n")}\n`]),
      "| option | default | allowed | meaning |",
      "|---|---|---|---|",
      ...Object.entries(schema).map(([field, spec]) => optionRow(field, spec)),
      "",
    ]),
    ...furtherKeys(groups),
  ].join("\n");
}

const ONLY: Readonly<Record<string, string>> = {
  flag: " Only as a flag.",
  "flag-or-environment": " Not in a configuration file.",
  file: " Only in a configuration file.",
};

function optionRow(field: string, spec: OptionSpec): string {
  const names = [optionName(field), ...(spec.aliases ?? [])]
    .map((name) => name.replaceAll("-", "_"))
    .filter((name) => !FURTHER_KEYS.has(name));
  const only = ONLY[spec.settableBy ?? ""] ?? "";
  const cells = [
    names.map((name) => `\`${name}\``).join(", "),
    // The range in the next column has the unit.
    defaultText(spec)?.replace(/^(\d+) \w+$/, "$1") ?? "none",
    shortAllowedText(spec),
    [spec.doc, ...rulesText(spec)].join(" ") + only,
  ];
  return `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |`;
}

function shortAllowedText(spec: OptionSpec): string {
  const short = SHORT_TYPES["takesSeveral" in spec ? "address-list" : spec.type];
  return short ?? allowedText(spec).replace(/^an integer (from|of) |^one of |, and not empty$/, "");
}

function furtherKeys(groups: readonly OptionGroup[]): readonly string[] {
  const schema: AnySchema = Object.assign({}, ...groups.map((group) => group.schema));
  const same = [...FURTHER_KEYS].filter(([, field]) => schema[field] !== undefined);
  return [
    "## Further keys of a configuration file\n",
    "For compatibility, a configuration file may also use the keys of the Rust library rockraft's example:\n",
    "| key | same as the option |",
    "|---|---|",
    ...same.map(([key, field]) => `| \`${key}\` | \`${keyOf(field)}\` |`),
    ...[...IMPLIED_KEYS].map(
      ([key, { factor, field, why }]) =>
        `| \`${key}\` | allowed if it is ${factor} times \`${keyOf(field)}\`: ${why} |`,
    ),
    ...[...REFUSED_KEYS].map(([key, reason]) => `| \`${key}\` | refused: ${reason} |`),
    "",
    "In a configuration file, `node_id` means `--id`, whereas the flag `--node_id` means `--node-name`.",
    "",
  ];
}

function keyOf(field: string): string {
  return optionName(field).replaceAll("-", "_");
}
