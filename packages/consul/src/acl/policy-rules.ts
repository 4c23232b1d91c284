/** Reads the text of a policy. A rule that Caucus can't follow allows less, never more, and is reported. */
import { ACL_LIMITS, ACL_RESOURCES, type AclLevel, type AclRule } from "@caucus/kv/internal";
import { invalid, quote } from "@caucus/server/internal/http";
import { blocksOf, type HclBlock, type HclValue, parseHcl } from "../hcl/parse-hcl.ts";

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

export interface ReadPolicy {
  readonly rules: readonly AclRule[];
  readonly warnings: readonly string[];
}

/** @throws CaucusError `invalid_argument` */
export function readPolicy(text: string): ReadPolicy {
  const bytes = Buffer.byteLength(text);
  if (bytes > POLICY_BYTES_MAX)
    throw invalid(`Rules must have at most ${POLICY_BYTES_MAX} bytes, not ${bytes}`);
  const warnings = new Set<string>();
  const rules = rulesOf(parseHcl(text), warnings);
  if (rules.length > ACL_LIMITS.rules)
    throw invalid(`a policy must have at most ${ACL_LIMITS.rules} rules, not ${rules.length}`);
  return { rules, warnings: [...warnings].slice(0, WARNINGS_MAX) };
}

function rulesOf({ items }: HclBlock, warnings: Set<string>): AclRule[] {
  return items.flatMap(([given, value]): AclRule[] => {
    const [, word = "", suffix] = /^(.*?)(_prefix)?$/s.exec(given.toLowerCase()) ?? [];
    const resource = ACL_RESOURCES.find((each) => each === word);
    if (word === "namespace" || word === "partition") {
      warnings.add(`of the rules inside ${word}${suffix ?? ""}, only those that deny count`);
      const inner = namedBlocks(given, value).flatMap(([, block]) => rulesOf(block, warnings));
      return inner.filter(({ level }) => level === "deny");
    }
    const hasNames = resource !== "acl" && resource !== "operator";
    if (resource === undefined || (suffix !== undefined && !hasNames)) {
      warnings.add(`${quote(given)} has no effect`);
      return [];
    }
    if (!hasNames)
      return value === "" || value === null
        ? []
        : [{ resource, name: "", isPrefix: true, level: levelOf(given, value) }];
    return namedBlocks(given, value).map(([name, block]) => {
      const level = levelIn(`${given} ${quote(name)}`, block, warnings);
      return { resource, name, isPrefix: suffix !== undefined, level };
    });
  });
}

function namedBlocks(word: string, value: HclValue): (readonly [name: string, block: HclBlock])[] {
  const blocks = (of: HclValue): HclBlock[] => {
    const found = blocksOf(of);
    if (found !== undefined) return found;
    throw invalid(`a rule must have the form ${word} "NAME" { policy = "read" }`);
  };
  return blocks(value).flatMap(({ items }) =>
    items.flatMap(([name, body]) => blocks(body).map((block) => [name, block] as const)),
  );
}

function levelIn(rule: string, { items }: HclBlock, warnings: Set<string>): AclLevel {
  const levels: AclLevel[] = [];
  let isConditional = false;
  for (const [given, value] of items) {
    const name = given.toLowerCase();
    if (name === "policy") levels.push(levelOf(rule, value));
    else if (name === "sentinel") isConditional = true;
    else warnings.add(`${quote(given)} has no effect`);
  }
  const [level, other] = new Set(levels);
  if (level === undefined || other !== undefined) throw invalid(`${rule} must have one policy`);
  if (!isConditional || level !== "write") return level;
  warnings.add(`${rule} allows only reading, because Sentinel is not supported`);
  return "read";
}

function levelOf(rule: string, value: HclValue): AclLevel {
  const word = typeof value === "string" ? value.toLowerCase() : "";
  const mayList = /^key/i.test(rule);
  const level = word === "list" && !mayList ? undefined : LEVELS.get(word);
  if (level !== undefined) return level;
  throw invalid(
    `the policy of ${rule} must be read, ${mayList ? "list, " : ""}write or deny, not ${quote(value)}`,
  );
}
