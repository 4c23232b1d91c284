/** K142: merges rules as Consul does, into ranges of names. An agent runs this too. */
import { encodeUtf8 } from "@caucus/base";
import {
  ACL_LEVELS,
  ACL_RESOURCES,
  type AclAccess,
  type AclLevel,
  type AclResource,
  type AclRule,
} from "../../model/consul-acl.ts";
import { compareBytes, covers, type KeyRange, keyAfter, prefixEnd } from "../../model/key-range.ts";
import { foldCase } from "../../model/registry-record.ts";

type Ranges = Readonly<Record<AclAccess, readonly KeyRange[]>>;

/** What one set of rules allows. */
export interface AclRights {
  /** Differs between sets that may allow different things. */
  readonly id: string;
  /** All but those on keys, which no agent needs. */
  readonly rules: readonly AclRule[];
  readonly spelled: Readonly<Record<AclResource, Ranges>>;
  /** Names that differ only in case are one service or node here, so the rules must hold for those too. */
  readonly folded: Readonly<Record<AclResource, Ranges>>;
}

export interface AclDemand {
  /** `discovery` is `service` for our own API, whose answers show the nodes too. */
  readonly resource: AclResource | "discovery";
  readonly access: AclAccess;
  /** Undefined stands for all names. */
  readonly name?: string | undefined;
}

const ALL: KeyRange = { from: new Uint8Array(0), to: undefined };
const FROM_LEAST: readonly AclLevel[] = ["deny", "read", "write"];

export function aclRightsOf(id: string, all: readonly AclRule[]): AclRights {
  const spelled = {} as Record<AclResource, Ranges>;
  const folded = {} as Record<AclResource, Ranges>;
  for (const resource of ACL_RESOURCES) {
    const own = all.filter((rule) => rule.resource === resource);
    const merged = onePerName(own, ACL_LEVELS);
    spelled[resource] = rangesOf(merged);
    const lower = resource === "key" ? merged : merged.map(inLowerCase);
    const isSame = lower.every(({ name }, at) => name === merged[at]?.name);
    folded[resource] = isSame
      ? spelled[resource]
      : rangesOf(onePerName(lower, FROM_LEAST.toReversed()));
  }
  spelled.service = {
    read: readableServices(all) ?? spelled.service.read,
    write: spelled.service.write,
  };
  return { id, rules: all.filter(({ resource }) => resource !== "key"), spelled, folded };
}

/**
 * Members register as `caucus` where Consul's servers are `consul`, so a `deny` on the one hides the
 * other, unless that has a rule of its own. Undefined if there is no such `deny`. Apply never asks
 * whether a service may be read, so this needs no state level.
 */
function readableServices(all: readonly AclRule[]): readonly KeyRange[] | undefined {
  const rules = all.filter(({ resource }) => resource === "service");
  const denial = rules.find(({ level, name }) => name === "consul" && level === "deny");
  if (denial === undefined || rules.some(({ name }) => name === "caucus")) return undefined;
  return rangesOf(
    onePerName([...rules, { ...denial, name: "caucus", isPrefix: false }], ACL_LEVELS),
  ).read;
}

export function aclAllows(rights: AclRights, { access, name, resource }: AclDemand): boolean {
  if (resource === "discovery") {
    const ofNodes = aclAllows(rights, { resource: "node", access });
    return ofNodes && aclAllows(rights, { resource: "service", access, name });
  }
  const spelled = rights.spelled[resource][access];
  if (covers(spelled, ALL)) return true;
  if (name === undefined || !covers(spelled, { key: encodeUtf8(name) })) return false;
  return (
    resource === "key" ||
    covers(rights.folded[resource][access], { key: encodeUtf8(foldCase(name)) })
  );
}

export function describeAclDemand({ access, name, resource }: AclDemand): string {
  if (resource === "acl" || resource === "operator") return `${resource}:${access}`;
  const subject = name === undefined ? "all names" : JSON.stringify(name);
  if (resource === "discovery") return `service:read on ${subject}, with node:read on all names`;
  return `${resource}:${access} on ${subject}`;
}

function inLowerCase({ isPrefix, level, name, resource }: AclRule): AclRule {
  return { resource, name: foldCase(name), isPrefix, level };
}

/** Keeps the rule whose level comes last in `order`. */
function onePerName(rules: readonly AclRule[], order: readonly AclLevel[]): AclRule[] {
  const kept = new Map<string, AclRule>();
  for (const rule of rules) {
    const key = `${rule.isPrefix} ${rule.name}`;
    const rival = kept.get(key);
    if (rival === undefined || order.indexOf(rule.level) > order.indexOf(rival.level))
      kept.set(key, rule);
  }
  return [...kept.values()];
}

/** The ranges of any two rules are apart, or one is inside the other. There, the inner one counts. */
function rangesOf(rules: readonly AclRule[]): Ranges {
  const outerFirst = rules
    .map(({ isPrefix, level, name }) => {
      const from = encodeUtf8(name);
      return { from, to: isPrefix ? prefixEnd(from) : keyAfter(from), isPrefix, level };
    })
    .sort((a, b) => compareBytes(a.from, b.from) || Number(b.isPrefix) - Number(a.isPrefix));
  const steps: Step[] = [];
  const open: typeof outerFirst = [];
  const closeUpTo = (key: Uint8Array | undefined): void => {
    for (let to = open.at(-1)?.to; to !== undefined; to = open.at(-1)?.to) {
      if (key !== undefined && compareBytes(key, to) < 0) return;
      open.pop();
      steps.push({ from: to, level: open.at(-1)?.level ?? "deny" });
    }
  };
  for (const rule of outerFirst) {
    closeUpTo(rule.from);
    open.push(rule);
    steps.push(rule);
  }
  closeUpTo(undefined);
  return { read: rangesWith(steps, "read"), write: rangesWith(steps, "write") };
}

/** The level of all names from one on, up to the next step. */
interface Step {
  readonly from: Uint8Array;
  readonly level: AclLevel;
}

function rangesWith(steps: readonly Step[], access: AclAccess): KeyRange[] {
  const ranges: KeyRange[] = [];
  let from: Uint8Array | undefined;
  for (const [at, step] of steps.entries()) {
    const next = steps[at + 1];
    if (next !== undefined && compareBytes(step.from, next.from) === 0) continue;
    const isAllowed = FROM_LEAST.indexOf(step.level) >= FROM_LEAST.indexOf(access);
    if (from !== undefined && !isAllowed) ranges.push({ from, to: step.from });
    from = isAllowed ? (from ?? step.from) : undefined;
  }
  return from === undefined ? ranges : [...ranges, { from, to: undefined }];
}
