/**
 * Reads the text of a policy. A rule that Caucus can't follow allows less, never more, and is reported.
 * A text with an unknown word or with two meanings is refused.
 */
import { ACL_LIMITS, ACL_RESOURCES, type AclLevel, type AclRule } from "@caucus/kv";
import { invalid, quote } from "@caucus/server/http";
import { blocksOf, type HclBlock, type HclValue, parseHcl } from "../parse-hcl.ts";

/** Consul's own log warns of larger entries. */
export const POLICY_BYTES_MAX: number = 512 * 1_024;
const WARNINGS_MAX = 32;

/** Listing takes only `read` here, as in a Consul without `enable_key_list_policy`. */
const LEVELS: ReadonlyMap<string, AclLevel> = new Map([
  ["read", "read"],
  ["list", "read"],
  ["write", "write"],
  ["deny", "deny"],
]);

/** The words that Consul knows, for features that Caucus does not have. */
const IDLE_RULES = /^((event|query|identity)(_prefix)?|keyring|mesh|peering)$/i;

interface Reading {
  readonly warnings: Set<string>;
  readonly isImport: boolean;
}

export interface ReadPolicy {
  readonly rules: readonly AclRule[];
  readonly warnings: readonly string[];
}

/**
 * An import only reports unknown words, because they had no effect in its source either.
 * @throws CaucusError `invalid_argument`
 */
export function readPolicy(text: string, isImport = false): ReadPolicy {
  const bytes = Buffer.byteLength(text);
  if (bytes > POLICY_BYTES_MAX)
    throw invalid(`Rules must have at most ${POLICY_BYTES_MAX} bytes, not ${bytes}`);
  const warnings = new Set<string>();
  const rules = rulesOf(parseHcl(text, true), { warnings, isImport });
  if (rules.length > ACL_LIMITS.rules)
    throw invalid(`a policy must have at most ${ACL_LIMITS.rules} rules, not ${rules.length}`);
  return { rules, warnings: [...warnings].slice(0, WARNINGS_MAX) };
}

function rulesOf({ items }: HclBlock, reading: Reading, isInner = false): AclRule[] {
  const settings = new Map<string, HclValue>();
  return items.flatMap(([given, value]): AclRule[] => {
    const [, word = "", suffix] = /^(.*?)(_prefix)?$/s.exec(given.toLowerCase()) ?? [];
    const resource = ACL_RESOURCES.find((each) => each === word);
    if (word === "namespace" || word === "partition") {
      reading.warnings.add(
        `of the rules inside ${word}${suffix ?? ""}, only those that deny count`,
      );
      const inner = namedBlocks(given, value).flatMap(([, block]) => rulesOf(block, reading, true));
      return inner.filter(({ level }) => level === "deny");
    }
    const hasNames = resource !== "acl" && resource !== "operator";
    if (resource === undefined || (suffix !== undefined && !hasNames)) {
      passOver(given, IDLE_RULES.test(given) || (isInner && word === "policy"), reading);
      return [];
    }
    if (!hasNames) {
      if (settings.has(word) && settings.get(word) !== value)
        throw invalid(`${word} must have one value, but is given twice`);
      settings.set(word, value);
      return value === "" || value === null
        ? []
        : [{ resource, name: "", isPrefix: true, level: levelOf(given, value) }];
    }
    return namedBlocks(given, value).map(([name, block]) => {
      const level = levelIn(`${given} ${quote(name)}`, block, reading);
      return { resource, name, isPrefix: suffix !== undefined, level };
    });
  });
}

/** A misspelt word may have been meant to deny something. */
function passOver(word: string, isKnown: boolean, { isImport, warnings }: Reading): void {
  if (!isKnown && !isImport)
    throw invalid(
      `${quote(word)} is unknown at its place; a rule has a form such as key_prefix "NAME" { policy = "read" }`,
    );
  warnings.add(`${quote(word)} has no effect`);
}

function namedBlocks(word: string, value: HclValue): (readonly [name: string, block: HclBlock])[] {
  const blocks = (of: HclValue, countMin: number): HclBlock[] => {
    const found = blocksOf(of);
    if (found !== undefined && found.length >= countMin) return found;
    throw invalid(`a rule must have the form ${word} "NAME" { policy = "read" }`);
  };
  return blocks(value, 0).flatMap(({ items }) =>
    items.flatMap(([name, body]) => blocks(body, 1).map((block) => [name, block] as const)),
  );
}

function levelIn(rule: string, { items }: HclBlock, reading: Reading): AclLevel {
  const levels: AclLevel[] = [];
  let isConditional = false;
  for (const [given, value] of items) {
    const name = given.toLowerCase();
    if (name === "policy") levels.push(levelOf(rule, value));
    else if (name === "sentinel") isConditional = true;
    else passOver(given, name === "intentions", reading);
  }
  const [level, other] = new Set(levels);
  if (level === undefined || other !== undefined) throw invalid(`${rule} must have one policy`);
  if (!isConditional || level !== "write") return level;
  reading.warnings.add(`${rule} allows only reading, because Sentinel is not supported`);
  return "read";
}

function levelOf(rule: string, value: HclValue): AclLevel {
  const word = typeof value === "string" ? value.toLowerCase() : "";
  const mayList = /^key/i.test(rule);
  const level = word === "list" && !mayList ? undefined : LEVELS.get(word);
  // Consul compares the spelling when it merges rules, where these would then give less than here.
  if (
    level !== undefined &&
    value !== word &&
    (level === "write" || /^(acl|operator)$/i.test(rule))
  )
    throw invalid(`the policy of ${rule} must be in lower case, not ${quote(value)}`);
  if (level !== undefined) return level;
  throw invalid(
    `the policy of ${rule} must be read, ${mayList ? "list, " : ""}write or deny, not ${quote(value)}`,
  );
}
