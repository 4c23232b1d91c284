/** Tells which keys belong to a Kubernetes, and where in it. Its keys are PREFIX/[GROUP/]RESOURCE/[NAMESPACE/]NAME. */
import { isMarked, type KubernetesObject, readKubernetesObject } from "./kubernetes-object.ts";

/** The default of the API server's `--etcd-prefix`, and the two of OpenShift. */
const KNOWN_ROOT = /^\/(registry|kubernetes\.io|openshift\.io)\//;
const FIRST_FOLDER = /^\/[^/]+\//;
const KNOWN_RESOURCE =
  /^(\/(?:.+?\/)??)(?:(secrets|configmaps|persistentvolumeclaims)\/[^/]+|(persistentvolumes|namespaces|apiextensions\.k8s\.io\/customresourcedefinitions))\/[^/]+$/;
const STORAGE_KEY = /^\/.+\/persistentvolume(claims\/[^/]+|s)\/[^/]+$/;
const TWO_PART_RESOURCE = /^(services\/(specs|endpoints)$|[^/]+\.k8s\.io\/)/;
const JSON_OBJECT = /^\{"(apiVersion|kind)":/;

export interface Place {
  /** The API server's `--etcd-prefix`, with a slash at its end. */
  readonly home: string;
  /** Such as `secrets` or `example.com/notes`. */
  readonly resource: string;
}

/**
 * The prefix of all keys of the Kubernetes that this key belongs to, if it does. Under another prefix
 * than the known ones, the value tells. Without one that can be read, only the keys of claims and volumes do.
 *
 * Such a key needs a revision of its own. A client of the API server whose watch ends within a revision
 * resumes after it, and never learns of the other objects.
 */
export function kubernetesRootOf(key: string, value: Buffer | undefined): string | undefined {
  const known = KNOWN_ROOT.exec(key)?.[0];
  if (known !== undefined || !FIRST_FOLDER.test(key)) return known;
  if (STORAGE_KEY.test(key) && (value === undefined || readKubernetesObject(value).isOpaque))
    return KNOWN_RESOURCE.exec(key)?.[1];
  if (value === undefined) return undefined;
  if (!isMarked(value) && !JSON_OBJECT.test(value.toString("latin1", 0, 16))) return undefined;
  const object = readKubernetesObject(value, key);
  const { home, resource } = placeOf(key, object);
  const isCustom = object.uid !== "" && resource.startsWith(`${object.group}/`);
  return isMarked(value) || isCustom ? home : undefined;
}

/** Of an object that can't be read, nothing says whether it has a namespace, so its place is a guess. */
export function placeOf(key: string, { group, isReadable, namespace }: KubernetesObject): Place {
  const folders = key.split("/").slice(0, namespace === "" ? -1 : -2);
  if (isReadable && folders.length > 1) {
    const two = folders.slice(-2).join("/");
    const hasTwo = TWO_PART_RESOURCE.test(two) || (group !== "" && two.startsWith(`${group}/`));
    const resource = folders.splice(hasTwo ? -2 : -1).join("/");
    return { home: `${folders.join("/")}/`, resource };
  }
  const [, found, inNamespace, outside] = KNOWN_RESOURCE.exec(key) ?? [];
  const home = found ?? FIRST_FOLDER.exec(key)?.[0] ?? "/";
  const guess = /^([^/]*\.[^/]*\/)?[^/]*/.exec(key.slice(home.length))?.[0];
  return { home, resource: inNamespace ?? outside ?? guess ?? "" };
}

/** The keys that the namespace of an object may have. OpenShift and other added API servers use those of Kubernetes. */
export function namespaceKeysOf(key: string, object: KubernetesObject): readonly string[] {
  if (object.namespace === "") return [];
  const known = KNOWN_ROOT.exec(key)?.[0].replace("openshift", "kubernetes");
  const homes = new Set([placeOf(key, object).home, known ?? []].flat());
  return [...homes].map((home) => `${home}namespaces/${object.namespace}`);
}

export function nameOf(key: string): string {
  return key.slice(key.lastIndexOf("/") + 1);
}
