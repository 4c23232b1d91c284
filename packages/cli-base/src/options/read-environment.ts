import { editDistance } from "../command/nearest-name.ts";
import { hasLostBytes } from "./given-text.ts";
import type { LayerResult, RawValue } from "./layers.ts";
import { type AnySchema, namesOf } from "./option-schema.ts";

export interface Environment {
  /** Any non-empty value turns colours off (https://no-color.org). */
  readonly NO_COLOR?: string | undefined;
  readonly [name: string]: string | undefined;
}

const PREFIX = "CAUCUS_";

/** A node has no option for it, so that `config show` has no value to show. */
export const SECRET_VARIABLE = "CAUCUS_SECRET";

/** Short names, in addition to those derived from the schema. */
const SHORT_NAMES: Readonly<Record<string, string>> = { CAUCUS_LOG: "logLevel" };

/** Variables that are refused because they are ambiguous. */
const REFUSED: Readonly<Record<string, string>> = {
  CAUCUS_NODE_ID:
    "it could mean node_id in a configuration file, which is the node id, or the flag --node_id, which is the gossip name; use CAUCUS_ID for the node id, and CAUCUS_NODE_NAME for the name",
};

/**
 * Variables that Kubernetes and Docker set in every container for a service named caucus:
 * CAUCUS_SERVICE_HOST, CAUCUS_PORT_7001_TCP_ADDR and so on. They are ignored, not refused.
 */
const SERVICE_LINK =
  /^CAUCUS_(?:\w+_)?(?:SERVICE_HOST|SERVICE_PORT(?:_\w+)?|PORT|PORT_\d+_(?:TCP|UDP|SCTP)(?:_(?:PROTO|PORT|ADDR))?)$/;

/**
 * Reads a variable for each option and alias, such as `CAUCUS_DATA_DIR` for `--data-dir`. An empty
 * variable counts as not set.
 */
export function readEnvironment(schema: AnySchema, environment: Environment): LayerResult {
  const layer = new Map<string, RawValue>();
  for (const [name, field] of variablesOf(schema)) {
    // `$(cat FILE)` keeps the byte order mark of the file.
    const text = (environment[name] ?? "").replace(/^\uFEFF/, "");
    if (text === "") continue;
    if (hasLostBytes(text, "environ", environment)) {
      return {
        kind: "error",
        message: `${name} must be UTF-8; it may come from a file in UTF-16 or Latin-1`,
      };
    }
    const before = layer.get(field);
    if (before !== undefined && before.source.kind === "environment") {
      const message = `${before.source.name} and ${name} set the same option; remove one of them`;
      return { kind: "error", message };
    }
    layer.set(field, { source: { kind: "environment", name }, texts: [text] });
  }
  addRustLog(schema, environment, layer);
  return { kind: "layer", layer };
}

export interface UnknownVariable {
  readonly kind: "error" | "warning";
  readonly message: string;
}

/** The variables that any of the commands reads, each once. */
export function variableNames(commands: readonly { readonly schema: AnySchema }[]): string[] {
  const names = commands.flatMap(({ schema }) => [...variablesOf(schema).keys()]);
  return [...new Set([...names, SECRET_VARIABLE])];
}

/**
 * The `CAUCUS_` variables that are not among the known ones. One that was surely meant for Caucus is an
 * error. Others may belong to a script, as CAUCUS_VERSION does. `running` is the command's own schema.
 */
export function unknownVariables(
  known: readonly string[],
  environment: Environment,
  running: AnySchema = {},
): readonly UnknownVariable[] {
  const objection = (name: string): UnknownVariable => {
    const flag = [...namesOf(running).keys()].find((option) => variableName(option) === name);
    const reason = REFUSED[name] ?? (flag && `--${flag} can be given only as a flag`);
    if (reason !== undefined) return { kind: "error", message: `${name} is refused: ${reason}` };
    const meant = known.find((real) => isNearMiss(name, real));
    return meant === undefined
      ? {
          kind: "warning",
          message: `the environment variable ${name} is unknown, and has no effect`,
        }
      : { kind: "error", message: `unknown environment variable ${name}; did you mean ${meant}?` };
  };
  return Object.keys(environment)
    .filter((name) => name.startsWith(PREFIX) && environment[name])
    .filter((name) => !known.includes(name) && !SERVICE_LINK.test(name))
    .map(objection);
}

/** Case and underscores don't count. A short name allows no mistake: CAUCUS_UID is not CAUCUS_ID. */
function isNearMiss(name: string, real: string): boolean {
  const [written = "", meant = ""] = [name, real].map((one) =>
    one.slice(PREFIX.length).replaceAll("_", "").toUpperCase(),
  );
  const mistakesMax = meant.length < 4 ? 0 : meant.length < 10 ? 1 : 2;
  return (
    written.length <= meant.length + mistakesMax && editDistance(written, meant) <= mistakesMax
  );
}

/** Drops all `CAUCUS_` variables, for a child process that gets every setting as a flag. */
export function withoutOwnVariables(environment: Environment): Environment {
  const kept = Object.entries(environment).filter(([name]) => !name.startsWith(PREFIX));
  return Object.fromEntries(kept);
}

/** Maps the variables of a schema to their fields. */
function variablesOf(schema: AnySchema): ReadonlyMap<string, string> {
  const variables = new Map<string, string>();
  for (const [name, field] of namesOf(schema)) {
    const variable = variableName(name);
    if (schema[field]?.settableBy !== "flag" && REFUSED[variable] === undefined) {
      variables.set(variable, field);
    }
  }
  for (const [name, field] of Object.entries(SHORT_NAMES)) {
    if (schema[field] !== undefined) variables.set(name, field);
  }
  return variables;
}

/** `data-dir` → `CAUCUS_DATA_DIR`. */
export function variableName(option: string): string {
  return PREFIX + option.replaceAll("-", "_").toUpperCase();
}

/**
 * Uses the level in RUST_LOG if no other variable sets one. Other programs read RUST_LOG too, so
 * anything unknown in it is ignored.
 */
function addRustLog(
  schema: AnySchema,
  environment: Environment,
  layer: Map<string, RawValue>,
): void {
  if (schema["logLevel"] === undefined || layer.has("logLevel")) return;
  const level = levelOfRustLog(environment["RUST_LOG"] ?? "");
  if (level === undefined) return;
  layer.set("logLevel", { source: { kind: "environment", name: "RUST_LOG" }, texts: [level] });
}

/** Maps each level of Rust's log filters to the nearest level of Caucus. */
const LEVELS: ReadonlyMap<string, string> = new Map([
  ["off", "silent"],
  ["error", "error"],
  ["warn", "warn"],
  ["info", "info"],
  ["debug", "debug"],
  ["trace", "debug"],
]);

/**
 * The global level in a filter like `info,hyper=debug`: the last one if there are several,
 * undefined if there is none. Levels for single targets are ignored, because they name modules of
 * Rust programs.
 */
export function levelOfRustLog(filter: string): string | undefined {
  const levels = filter.split(",").map((directive) => LEVELS.get(directive.trim().toLowerCase()));
  return levels.filter((level) => level !== undefined).at(-1);
}
