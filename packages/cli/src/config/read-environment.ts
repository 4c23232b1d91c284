import { nearestName } from "../command/nearest-name.ts";
import { type AnySchema, namesOf } from "../command/option-schema.ts";
import type { InvalidValue, LayerResult, RawValue } from "./layers.ts";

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
    "it could mean node_id in a configuration file, which is the label, or the flag --node_id, which is the gossip name; use CAUCUS_ID for the label, and CAUCUS_NODE_NAME for the name",
};

/**
 * Variables that Kubernetes and Docker set in every container for a service named caucus:
 * CAUCUS_SERVICE_HOST, CAUCUS_PORT_7001_TCP_ADDR and so on. They are ignored, not refused.
 */
const SERVICE_LINK =
  /^CAUCUS_(?:\w+_)?(?:SERVICE_HOST|SERVICE_PORT(?:_\w+)?|PORT|PORT_\d+_(?:TCP|UDP)(?:_(?:PROTO|PORT|ADDR))?)$/;

/**
 * Reads a variable for each option and alias, such as `CAUCUS_DATA_DIR` for `--data-dir`. An empty
 * variable counts as not set.
 */
export function readEnvironment(schema: AnySchema, environment: Environment): LayerResult {
  const layer = new Map<string, RawValue>();
  for (const [name, field] of variablesOf(schema)) {
    const text = environment[name] ?? "";
    if (text === "") continue;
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

/**
 * Returns an error for a `CAUCUS_` variable that none of the schemas knows, or undefined if there
 * is none.
 */
export function refuseUnknownVariables(
  schemas: readonly AnySchema[],
  environment: Environment,
): InvalidValue | undefined {
  const known = new Set(schemas.flatMap((schema) => [...variablesOf(schema).keys()]));
  known.add(SECRET_VARIABLE);
  for (const [name, text] of Object.entries(environment)) {
    if (!name.startsWith(PREFIX) || known.has(name) || (text ?? "") === "") continue;
    const reason = REFUSED[name];
    if (reason !== undefined) return { kind: "error", message: `${name} is refused: ${reason}` };
    if (SERVICE_LINK.test(name)) continue;
    const nearest = nearestName(name.slice(PREFIX.length), [...known].map(withoutPrefix));
    const hint = nearest === undefined ? "see caucus help" : `did you mean ${PREFIX}${nearest}?`;
    return { kind: "error", message: `unknown environment variable ${name}; ${hint}` };
  }
  return undefined;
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

function withoutPrefix(name: string): string {
  return name.slice(PREFIX.length);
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
