/** Reads a program's options by the rules of `caucus node`. It is loaded by the first start, not by the import. */
import { CaucusError } from "@caucus/base";
import {
  type AnySchema,
  isList,
  namesOf,
  nearestName,
  optionName,
  parseValue,
} from "@caucus/cli-base";
import { NODE_SCHEMA } from "@caucus/daemon/options";

const SCHEMA = NODE_SCHEMA as AnySchema;
const FIELDS = namesOf(SCHEMA);

/** The parent must know the addresses and the secret, so neither a file nor another name may give them. */
const REFUSED = [
  "conf",
  "demo",
  "services",
  "exitWithParent",
  "listenAddr",
  "httpAddr",
  "raftAddr",
  "dataPath",
] as const;
export type Refused = (typeof REFUSED)[number];

const KNOWN = [...new Set(FIELDS.values())].filter(
  (field) => !REFUSED.some((each) => each === field) && SCHEMA[field]?.settableBy !== "environment",
);

/**
 * Returns the options under their first names, and with their own types. `own` names those that the
 * calling function has taken out.
 * @throws CaucusError `invalid_argument`, which lists all wrong options as they were spelt
 */
export function resolveOptions(options: object, own: readonly string[]): object {
  const resolved: Record<string, unknown> = {};
  const problems = Object.entries(options).flatMap(([name, given]: [string, unknown]) => {
    // `dialects` is the only list whose default is not empty.
    const isNone = name === "dialects" && Array.isArray(given) && given.length === 0;
    const values = isNone ? ["none"] : [given ?? []].flat();
    if (values.length === 0) return [];
    if (name === "onLog") {
      resolved[name] = given;
      return typeof given === "function" ? [] : "onLog must be a function";
    }
    const field = FIELDS.get(optionName(name)) ?? "";
    const isRefused = name.includes("-") || REFUSED.some((each) => each === name);
    const spec = KNOWN.includes(field) && !isRefused ? SCHEMA[field] : undefined;
    if (spec === undefined)
      return `${JSON.stringify(name)} is no option here; ${hintFor(name, [...own, "onLog"])}`;
    if (values.some((value) => typeof value === "object" || typeof value === "function"))
      return `${name} must be a text, a number, a boolean or a list of texts`;
    // A node gossips on the port of its endpoint, so `seed: cluster.endpoints` can work.
    const texts = [resolved[field] ?? [], values]
      .flat()
      .map((value) =>
        /^(seed|join)$/.test(field) ? String(value).replace(/^https?:\/\//, "") : String(value),
      );
    const parsed = parseValue(name, spec, texts);
    if (parsed.kind === "error") return parsed.message;
    resolved[field] = isList(spec) ? texts : parsed.value;
    return [];
  });
  if (problems.length > 0) throw new CaucusError("invalid_argument", problems.join("\n"));
  return resolved;
}

/** Only the node knows which options exclude each other. A command that its message suggests keeps its flags. */
export function inCallersSpelling(message: string): string {
  return message.replace(
    /\bcaucus [^,;.\n]*|(?<![\w"/-])--([a-z\d-]+)/g,
    (all, flag: string) => FIELDS.get(flag) ?? all,
  );
}

function hintFor(name: string, own: readonly string[]): string {
  if (name === "secure") return "startCluster takes it, and startNode takes secretFile";
  const first = FIELDS.get(optionName(name)) ?? name;
  const near = nearestName(first, [...own, ...KNOWN]);
  return near === undefined
    ? `there are ${own.join(", ")}, and those of caucus node in camel case, such as logLevel`
    : `did you mean ${near}?`;
}
