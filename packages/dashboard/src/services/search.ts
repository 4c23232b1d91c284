/** Finds instances and nodes by what their rows show. */
import { searchForm } from "@caucus/base";
import type { ServiceInstance, ServiceNode } from "@caucus/client";
import { addressText } from "./status.tsx";

export function hasText(texts: readonly string[], wanted: string): boolean {
  const form = searchForm(wanted);
  return texts.some((text) => searchForm(text).includes(form));
}

export function hasExactly(texts: readonly string[], wanted: string): boolean {
  return wanted !== "" && texts.map(searchForm).includes(searchForm(wanted));
}

/** Those that have exactly this text come before those that only contain it. */
export function matching<Instance extends ServiceInstance>(
  instances: readonly Instance[],
  wanted: string,
): readonly Instance[] {
  if (wanted === "") return instances;
  const [exact, others]: [Instance[], Instance[]] = [[], []];
  for (const each of instances) {
    const { address, id, node, port, tags } = each;
    const texts = [id, node, address, `${address}:${port}`, addressText(each), ...tags];
    if (hasText(texts, wanted)) (hasExactly(texts, wanted) ? exact : others).push(each);
  }
  return exact.concat(others);
}

export function textsOfNode({ address, meta, name }: ServiceNode): readonly string[] {
  const pairs = Object.entries(meta).flatMap(([key, value]) => [`${key}=${value}`, value]);
  return [name, address, ...pairs];
}

export function isNodeFound(node: ServiceNode, wanted: string): boolean {
  return hasText(textsOfNode(node), wanted);
}
