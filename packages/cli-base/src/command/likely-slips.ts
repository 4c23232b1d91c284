/** Notices what a command would accept and then do nothing with, or something other than was meant. */
import { parseAddress } from "@caucus/base";
import { DEFAULT_ENDPOINTS } from "../client/client-schema.ts";
import type { Sources } from "../options/layers.ts";
import type { Positional } from "../options/option-parser.ts";
import type { Environment } from "../options/read-environment.ts";

/** They set where a node listens, but look as if they told a client where to connect. */
const NODE_ADDRESS_VARIABLES: readonly string[] = [
  "CAUCUS_HTTP_ADDR",
  "CAUCUS_API_ADDR",
  "CAUCUS_LISTEN",
  "CAUCUS_LISTEN_ADDR",
];
const OWN_HOSTS: readonly string[] = ["127.0.0.1", "localhost", "0.0.0.0", "::", "::1"];

interface Given {
  readonly values: object;
  readonly positionals: readonly string[];
  readonly sources: Sources;
}

/** Each is a warning. The command still does what it was told. */
export function likelySlips(
  declared: readonly Positional[],
  given: Given,
  environment: Environment,
): readonly string[] {
  const starred = prefixesOf(declared, given).filter((prefix) => prefix.endsWith("*"));
  const isDefault = given.sources["endpoint"]?.kind === "default";
  const misread = NODE_ADDRESS_VARIABLES.filter(
    (name) => isDefault && namesAnotherNode(environment[name] ?? ""),
  );
  return [
    ...starred.map(starText),
    ...misread.map(
      (name) =>
        `${name} is a setting of a node, so this command uses the default addresses; CAUCUS_ENDPOINT or --endpoint chooses others`,
    ),
  ];
}

/** Every command calls a prefix `PREFIX` or `--prefix`. As a flag, `--prefix` makes one of `KEY`. */
function prefixesOf(declared: readonly Positional[], { positionals, values }: Given): string[] {
  const { exact, prefix }: { readonly exact?: unknown; readonly prefix?: unknown } = values;
  if (exact === true) return [];
  const nameAt = (place: number): string | undefined => (declared[place] ?? declared.at(-1))?.name;
  return [
    ...(typeof prefix === "string" ? [prefix] : []),
    ...positionals.filter((_, at) => nameAt(at) === (prefix === true ? "KEY" : "PREFIX")),
  ];
}

function starText(prefix: string): string {
  const meant = prefix.replace(/\*+$/, "");
  const remedy =
    meant === "" ? "for all keys, give no prefix" : `did you mean ${JSON.stringify(meant)}?`;
  return `the * in the prefix ${JSON.stringify(prefix)} is an ordinary character, and only a role's permission takes it as a wildcard; ${remedy}`;
}

/** On a node's own machine, the default addresses may well reach it. */
function namesAnotherNode(text: string): boolean {
  if (text === "") return false;
  const address = parseAddress(text.replace(/^https?:\/\/|\/$/g, ""));
  const isOwn = address !== undefined && OWN_HOSTS.includes(address.host);
  return !(isOwn && DEFAULT_ENDPOINTS.some((endpoint) => endpoint.endsWith(`:${address.port}`)));
}
