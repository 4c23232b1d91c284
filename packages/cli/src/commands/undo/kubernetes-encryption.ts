/** One value that the API server can't decrypt fails all lists and watches of its resource. */
import { CaucusError } from "@caucus/base";
import type { FlagOption } from "@caucus/cli-base";
import type { KeySource } from "./key-source.ts";
import { encryptionKeyOf, type KubernetesObject } from "./kubernetes-object.ts";
import { placeOf } from "./kubernetes-place.ts";

export const ENCRYPTION_CHECKED_OPTION: Pick<FlagOption, "doc" | "settableBy" | "type"> = {
  type: "flag",
  settableBy: "flag",
  doc: "Confirms that every Kubernetes API server can decrypt the objects to be written. Needed if no present object of their resource is encrypted as they are.",
};

export const CHECK_ENCRYPTION =
  "check the EncryptionConfiguration of every API server, and add --encryption-checked";

/** The prefix of an object's resource, for all of whose keys an API server has one configuration. */
export function resourcePrefixOf(key: string, object: KubernetesObject): string {
  const { home, resource } = placeOf(key, object);
  return `${home}${resource}/`;
}

/**
 * Names each key of encryption that the written objects of a resource use, and no present one does. An API
 * server may be configured differently for each resource, and reads plain values only with the provider `identity`.
 */
export async function encryptionDoubts(
  written: Iterable<readonly [string, KubernetesObject | undefined]>,
  present: KeySource,
): Promise<string[]> {
  const used = new Map<string, Set<string>>();
  for (const [key, object] of written) {
    if (object === undefined || !(object.isReadable || object.isOpaque)) continue;
    const prefix = resourcePrefixOf(key, object);
    used.set(prefix, (used.get(prefix) ?? new Set<string>()).add(object.encryptionKey));
  }
  const doubts: string[] = [];
  for (const [prefix, keys] of used)
    for (const key of await unusedBelow(prefix, keys, present)) {
      const [state, needed] =
        key === ""
          ? ["are not encrypted, unlike the present ones", "the provider identity"]
          : [`use the encryption key ${key}, which no present object there is known to use`, "it"];
      doubts.push(
        `values for ${prefix} ${state}: unless every API server still has ${needed}, all lists and watches of that resource will fail`,
      );
    }
  return doubts;
}

/** Reads only until it has seen all keys, which is mostly one page. */
async function unusedBelow(
  prefix: string,
  keys: ReadonlySet<string>,
  present: KeySource,
): Promise<string[]> {
  const unused = new Set(keys);
  let hasObjects = false;
  try {
    for await (const page of present.pages({ prefix }, await present.latest({ prefix }))) {
      for (const { encoding, value } of page)
        unused.delete(encryptionKeyOf(Buffer.from(value, encoding)));
      hasObjects ||= page.length > 0;
      if (unused.size === 0) break;
    }
  } catch (thrown) {
    if (CaucusError.from(thrown).code !== "permission_denied") throw thrown;
  }
  return [...unused].filter((key) => key !== "" || hasObjects);
}
