/** An import into the keys of a Kubernetes takes the same care as a revert. Into an empty prefix, it needs none. */
import { CaucusError, printable } from "@caucus/base";
import { ExitError } from "@caucus/cli-base";
import type { Client } from "@caucus/client";
import type { ImportedKey } from "@caucus/migrate";
import { clusterSource } from "../undo/key-source.ts";
import {
  CHECK_ENCRYPTION,
  encryptionDoubts,
  resourcePrefixOf,
} from "../undo/kubernetes-encryption.ts";
import { type GuardFlags, readEach, STOP_CONTROLLERS } from "../undo/kubernetes-guard.ts";
import { claimKeyOf, type Loss, lossesBetween } from "../undo/kubernetes-losses.ts";
import { type Objects, readKubernetesObject } from "../undo/kubernetes-object.ts";
import { kubernetesRootOf } from "../undo/kubernetes-place.ts";

/** Remembers which prefixes of Kubernetes had keys before the import wrote to them. */
export class KubernetesRoots {
  readonly #client: Client;
  readonly #hadKeys = new Map<string, boolean>();
  /** Each resource, with each key of encryption that it is known to use. */
  readonly #decryptable = new Set<string>();

  constructor(client: Client) {
    this.#client = client;
  }

  async isInUse(root: string): Promise<boolean> {
    const known = this.#hadKeys.get(root);
    if (known !== undefined) return known;
    let hadKeys = true;
    try {
      hadKeys = (await this.#client.list(root, { keysOnly: true, limit: 1 })).entries.length > 0;
    } catch (thrown) {
      if (CaucusError.from(thrown).code !== "permission_denied") throw thrown;
    }
    this.#hadKeys.set(root, hadKeys);
    return hadKeys;
  }

  /** Whether this key belongs to a prefix that is in use. */
  has({ key, value }: ImportedKey): Promise<boolean> | false {
    const root = kubernetesRootOf(key.toString(), value);
    return root !== undefined && this.isInUse(root);
  }

  /** A pipe is written while it is read, so the owners of its objects can't be checked first. */
  async *refuseIn(
    keys: AsyncIterable<ImportedKey>,
    flags: GuardFlags & { readonly existing: string },
  ): AsyncGenerator<ImportedKey> {
    const mayReplace = flags.existing === "overwrite";
    const claims: Objects = new Map();
    for await (const one of keys) {
      const isObject = await this.has(one);
      if (isObject && !flags.controllersStopped)
        throw new ExitError(
          "refused",
          `line ${one.number} is an object of Kubernetes, and a pipe can't be checked for owners; import a file, or ${STOP_CONTROLLERS}`,
        );
      const [loss] =
        isObject && !flags.destroyObjects ? await this.#lossesOf(one, mayReplace, claims) : [];
      if (loss !== undefined)
        throw new ExitError(
          "refused",
          `line ${one.number}: ${printable(loss.text)}. That can't be undone: import a file to see all such effects, or add --destroy-objects`,
        );
      if (isObject && !flags.encryptionChecked) await this.#refuseUnreadable(one);
      yield one;
    }
  }

  async #refuseUnreadable(line: ImportedKey): Promise<void> {
    const key = line.key.toString();
    const object = readKubernetesObject(line.value, key);
    const pair = `${resourcePrefixOf(key, object)} ${object.encryptionKey}`;
    if (this.#decryptable.has(pair)) return;
    const [doubt] = await encryptionDoubts([[key, object]], clusterSource(this.#client));
    if (doubt !== undefined)
      throw new ExitError(
        "refused",
        `line ${line.number}: ${printable(doubt)}; ${CHECK_ENCRYPTION}`,
      );
    if (object.isReadable || object.isOpaque) this.#decryptable.add(pair);
  }

  /** Judges one object by itself. `claims` collects those of earlier lines, which may not be written yet. */
  async #lossesOf(line: ImportedKey, mayReplace: boolean, claims: Objects): Promise<Loss[]> {
    const key = line.key.toString();
    const object = readKubernetesObject(line.value, key);
    const claimKey = claimKeyOf(key, object);
    const isClaim = object.volume !== "";
    if (!mayReplace && claimKey === undefined && !isClaim) return [];
    const before = await readEach(clusterSource(this.#client), [key, claimKey ?? []].flat());
    if (!mayReplace && before.has(key)) return [];
    if (isClaim) claims.set(key, object);
    const claim = claims.get(claimKey ?? "");
    if (claimKey !== undefined && claim !== undefined) before.set(claimKey, claim);
    return lossesBetween(
      { objects: before, doomed: new Map() },
      {
        objects: new Map(before).set(key, object),
        doomed: new Map(object.isTerminating ? [[key, "its deletion has begun"]] : []),
      },
    );
  }
}
