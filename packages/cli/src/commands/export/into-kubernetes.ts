/** An import into the keys of a Kubernetes takes the same care as a revert. Into an empty prefix, it needs none. */
import { CaucusError } from "@caucus/base";
import { ExitError } from "@caucus/cli-base/internal";
import type { Client } from "@caucus/client";
import type { ImportedKey } from "@caucus/migrate/internal";
import { STOP_CONTROLLERS } from "../undo/kubernetes-guard.ts";
import { kubernetesRootOf } from "../undo/kubernetes-object.ts";

/** Remembers which prefixes of Kubernetes had keys before the import wrote to them. */
export class KubernetesRoots {
  readonly #client: Client;
  readonly #hadKeys = new Map<string, boolean>();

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
  async *refuseIn(keys: AsyncIterable<ImportedKey>): AsyncGenerator<ImportedKey> {
    for await (const one of keys) {
      if (await this.has(one))
        throw new ExitError(
          "refused",
          `line ${one.number} is an object of Kubernetes, and a pipe can't be checked for owners; import a file, or ${STOP_CONTROLLERS}`,
        );
      yield one;
    }
  }
}
