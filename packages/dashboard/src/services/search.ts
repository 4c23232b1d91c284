/** Finds instances and nodes by what their rows show. */
import type { ServiceInstance, ServiceNode } from "@caucus/client";
import { addressText } from "./status.tsx";

export function hasText(texts: readonly string[], wanted: string): boolean {
  const folded = wanted.toLowerCase();
  return texts.some((text) => text.toLowerCase().includes(folded));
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
    if (hasText(texts, wanted)) (texts.includes(wanted) ? exact : others).push(each);
  }
  return exact.concat(others);
}

export function isNodeFound({ address, meta, name }: ServiceNode, wanted: string): boolean {
  return hasText([name, address, ...Object.entries(meta).map((pair) => pair.join("="))], wanted);
}
