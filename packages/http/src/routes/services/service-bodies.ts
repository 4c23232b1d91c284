/** How the API shows what is registered. */
import type { CheckBody, InstanceBody, RegistryNodeBody, ServiceBody } from "@caucus/api";
import { compareTexts } from "@caucus/base";
import {
  addressOf,
  type Check,
  type CheckStatus,
  type RegistryNode,
  type ServiceEntry,
  type ServiceView,
  weightOf,
} from "@caucus/registry";

const TAGS_MAX = 64;

const summaries = new WeakMap<ServiceView, ServiceBody>();

export function serviceBody(view: ServiceView): ServiceBody {
  const known = summaries.get(view);
  if (known !== undefined) return known;
  const tags = new Set<string>();
  for (const { instance } of view.entries) {
    for (const tag of instance.tags) if (tags.size < TAGS_MAX) tags.add(tag);
  }
  const { entries, hidden, index, name } = view;
  const summary = { name, index, ...countsOf(entries, hidden), tags: [...tags].sort(compareTexts) };
  summaries.set(view, summary);
  return summary;
}

export function instanceBody(entry: ServiceEntry, isCompact: boolean): InstanceBody {
  const { instance, node, status } = entry;
  return {
    service: instance.service,
    id: instance.id,
    node: node.name,
    address: addressOf(entry),
    port: instance.port,
    tags: instance.tags,
    meta: Object.fromEntries(instance.meta),
    status,
    weight: weightOf(entry),
    maintenance: instance.maintenance ?? null,
    node_maintenance: node.maintenance ?? null,
    node_down: node.state === "down",
    declared: instance.isDeclared,
    checks: isCompact ? undefined : [...checksOf(node, true), ...checksOf(instance, false)],
  };
}

/** `entries` and `hidden`: those that the client may see. */
export function nodeBody(
  node: RegistryNode,
  entries: readonly ServiceEntry[],
  hidden: readonly ServiceEntry[],
): RegistryNodeBody {
  const { address, maintenance = null, meta, name, state } = node;
  return {
    name,
    address,
    meta: Object.fromEntries(meta),
    state,
    maintenance,
    ...countsOf(entries, hidden),
    checks: checksOf(node, true),
  };
}

function countsOf(
  entries: readonly ServiceEntry[],
  hidden: readonly ServiceEntry[],
): Pick<ServiceBody, CheckStatus | "hidden"> {
  const counts = { passing: 0, warning: 0, critical: 0 };
  for (const { status } of entries) counts[status]++;
  return hidden.length === 0 ? counts : { ...counts, hidden: hidden.length };
}

function checksOf(
  { checks }: { readonly checks: readonly Check[] },
  isOfNode: boolean,
): CheckBody[] {
  return checks.map(({ id, intervalMs, name, notes, output, sinceMs, status, target, type }) => ({
    id,
    name,
    notes,
    type,
    target: type === "http" ? withoutCredentials(target) : target,
    interval_ms: intervalMs,
    status,
    since_ms: sinceMs,
    output,
    of_node: isOfNode,
  }));
}

/** Tokens are often in the query. A password with a raw `/`, `?` or `#` makes the host uncertain. */
function withoutCredentials(url: string): string {
  const [, scheme = "", rest = ""] = /^(\w+:\/\/)(.*)$/s.exec(url) ?? [];
  const at = rest.lastIndexOf("@");
  if (/[?#]/.test(rest.slice(0, at + 1))) return `${scheme}…`;
  return scheme + rest.slice(at + 1).replace(/[?#].*/s, "?…");
}
