/** Finds services by name or tag, and instances by what their rows show. */
import type { Client, ServiceInstance, ServiceSummary } from "@caucus/client";
import { addressText } from "./status.tsx";

/** A summary with this many tags may lack some. */
const SUMMARY_TAGS_MAX = 64;

export function hasText(texts: readonly string[], wanted: string): boolean {
  const folded = wanted.toLowerCase();
  return texts.some((text) => text.toLowerCase().includes(folded));
}

/** Gives each service all of its tags. Instances are read only for those that changed since `before`. */
export async function withAllTags(
  client: Client,
  services: readonly ServiceSummary[],
  before: readonly ServiceSummary[] | undefined,
  signal: AbortSignal,
): Promise<readonly ServiceSummary[]> {
  const known = new Map(before?.map((each) => [each.name, each]));
  const whole: ServiceSummary[] = [];
  for (const service of services) {
    const old = known.get(service.name);
    if (service.tags.length < SUMMARY_TAGS_MAX) whole.push(service);
    else if (old?.index === service.index) whole.push(old);
    else {
      const { instances } = await client.services.show(service.name, { signal });
      whole.push({ ...service, tags: [...new Set(instances.flatMap(({ tags }) => tags))] });
    }
  }
  return whole;
}

/** Those that have exactly this text come before those that only contain it. */
export function matching(
  instances: readonly ServiceInstance[],
  wanted: string,
): readonly ServiceInstance[] {
  if (wanted === "") return instances;
  const [exact, others]: [ServiceInstance[], ServiceInstance[]] = [[], []];
  for (const each of instances) {
    const texts = [each.id, each.node, addressText(each), ...each.tags];
    if (hasText(texts, wanted)) (texts.includes(wanted) ? exact : others).push(each);
  }
  return exact.concat(others);
}
