/**
 * Finds the writes whose effects reach beyond the store, where no revert undoes them. Not every relation
 * between objects can be known, but a finalizer says that deleting its object has such effects.
 */
import type { KubernetesObject, Objects } from "./kubernetes-object.ts";
import { nameOf, placeOf } from "./kubernetes-place.ts";

const WEIGHTY_RESOURCES: ReadonlyMap<string, string> = new Map([
  ["namespaces", "is a namespace"],
  ["apiextensions.k8s.io/customresourcedefinitions", "defines a resource"],
]);
/** Many clusters encrypt these, and they hardly ever have finalizers. */
const PLAIN_DATA: readonly string[] = ["secrets", "configmaps"];

/** The objects at one moment. */
export interface World {
  readonly objects: Objects;
  /** The keys of those that the controllers would delete, each with the reason. */
  readonly doomed: ReadonlyMap<string, string>;
}

export interface Loss {
  readonly key: string;
  /** A line for the user. */
  readonly text: string;
  /** The name of the volume that is at stake, or empty. */
  readonly volume: string;
}

/** An object that is not written must be the same instance in both worlds. */
export function lossesBetween(before: World, after: World): Loss[] {
  const losses: Loss[] = [];
  for (const [key, object] of before.objects) {
    const isNewlyDoomed = after.doomed.has(key) && !before.doomed.has(key);
    const end =
      endOf(object, after.objects.get(key)) ??
      (isNewlyDoomed ? "makes Kubernetes delete" : undefined);
    const weight = end && !object.isTerminating ? weightOf(key, object) : undefined;
    if (weight === undefined) continue;
    const isVolume = placeOf(key, object).resource === "persistentvolumes";
    const holds = object.volume === "" ? "" : `, and holds the volume ${object.volume}`;
    const text = `this ${end} ${key}, which ${weight}${holds}`;
    losses.push({ key, text, volume: isVolume ? nameOf(key) : object.volume });
  }
  for (const [key, { claim }] of after.objects) {
    if (claim === undefined || !isReclaimed(key, after)) continue;
    if (isReclaimed(key, before) && before.objects.get(key)?.claim?.uid === claim.uid) continue;
    const text = `Kubernetes would destroy the data of the volume ${nameOf(key)}, because its claim ${claim.path} (uid ${claim.uid}) would not exist, and its reclaim policy is ${claim.reclaimPolicy}`;
    losses.push({ key, text, volume: nameOf(key) });
  }
  return losses;
}

function endOf(object: KubernetesObject, next: KubernetesObject | undefined): string | undefined {
  if (next === object) return undefined;
  if (next === undefined) return "deletes";
  if (!object.isReadable || !next.isReadable) return "may give another uid to";
  return object.uid === next.uid ? undefined : "gives another uid to";
}

function weightOf(key: string, object: KubernetesObject): string | undefined {
  const { resource } = placeOf(key, object);
  if (WEIGHTY_RESOURCES.has(resource)) return WEIGHTY_RESOURCES.get(resource);
  if (object.finalizers.length > 0) return `has finalizers (${object.finalizers.join(", ")})`;
  return object.isOpaque && !PLAIN_DATA.includes(resource)
    ? "can't be read, and may have finalizers"
    : undefined;
}

/** The key of the claim that a volume is bound to. */
export function claimKeyOf(key: string, volume: KubernetesObject): string | undefined {
  return volume.claim && `${placeOf(key, volume).home}persistentvolumeclaims/${volume.claim.path}`;
}

function isReclaimed(key: string, { doomed, objects }: World): boolean {
  const volume = objects.get(key);
  if (volume?.claim === undefined || volume.claim.reclaimPolicy === "Retain") return false;
  const claimKey = `${claimKeyOf(key, volume)}`;
  const claim = doomed.has(claimKey) ? undefined : objects.get(claimKey);
  return claim === undefined || (claim.isReadable && claim.uid !== volume.claim.uid);
}

/** A warning if the object is a claim that its volume would not serve. */
export function lostClaimText(key: string, claim: KubernetesObject, after: Objects): string[] {
  if (claim.volume === "") return [];
  const volume = after.get(`${placeOf(key, claim).home}persistentvolumes/${claim.volume}`);
  if (volume !== undefined && (volume.claim?.uid ?? claim.uid) === claim.uid) return [];
  const why = volume === undefined ? "would not exist" : "would belong to another claim";
  return [`the claim ${key} would have no data, because its volume ${claim.volume} ${why}`];
}
