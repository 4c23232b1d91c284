/**
 * V30: what clients have registered on this node. Somebody may remove a node that is merely slow, and
 * its clients would never learn that they have to register again. The state gives it all back with the
 * node's claim (V33). Where the state has no record, as below level 16, this memory does.
 */
import { CaucusError, type Logger } from "@caucus/base";
import type { Check, Instance, RegistryCommand, RegistryNode } from "@caucus/kv";
import type { CatalogChange } from "../core/catalog.ts";
import type { Follower } from "./follower.ts";
import type { ClusterLink } from "./ports.ts";
import { isLastingRefusal } from "./registry-writes.ts";
import { type Credential, writeAs } from "./write-as.ts";

export interface OwnRegistrationsParts {
  readonly follower: Follower;
  readonly link: ClusterLink;
  readonly logger: Logger;
}

/** An instance, or the node itself, which has checks and a maintenance too. */
type Subject = Instance | RegistryNode;

export class OwnRegistrations {
  readonly #name: string;
  readonly #parts: OwnRegistrationsParts;
  /** The maps are by the id of the instance, and have the node under an empty one. */
  readonly #held = new Map<string, Subject>();
  readonly #lost = new Map<string, Subject>();
  readonly #registrants = new Map<string, Credential>();
  /** The `createIndex` of the node that had all that is lost. Undefined if that is of several lives. */
  #lostLife: number | undefined;
  #mayUseOwnToken = false;
  #origin = "";
  #losses = 0;
  #restoration: { readonly done: Promise<void>; end(): void } | undefined;

  constructor(name: string, parts: OwnRegistrationsParts) {
    this.#name = name;
    this.#parts = parts;
  }

  /** How often the node has lost what it held. */
  get losses(): number {
    return this.#losses;
  }

  /** Resolves once all that was lost is back or given up. Undefined if nothing is lost. */
  get restoration(): Promise<void> | undefined {
    return this.#restoration?.done;
  }

  registeredBy(id: string, client: Credential): void {
    if (this.#held.has(id)) this.#registrants.set(id, client);
  }

  /** The cluster is below level 16, so the node restores with its own token what that may register. */
  allowOwnToken(): void {
    this.#mayUseOwnToken = this.#lost.size > 0;
  }

  /** Call this at each change of the copy. `record` is undefined unless this process speaks for the node. */
  follow(record: RegistryNode | undefined, change: CatalogChange): void {
    const { catalog, origin } = this.#parts.follower;
    // A restored cluster is meant to be as its backup says, and a namesake has registrations of its own.
    const isTakenOver = record === undefined && catalog.node(this.#name) !== undefined;
    if (origin !== this.#origin || isTakenOver) this.forget();
    this.#origin = origin;
    if (record === undefined) {
      if (this.#held.size > 0) this.#beginRestoration();
      for (const [id, subject] of this.#held) if (!this.#lost.has(id)) this.#lost.set(id, subject);
      this.#held.clear();
      return;
    }
    const ids =
      change.isReload || this.#held.size === 0
        ? [...this.#held.keys(), ...Array.from(catalog.instancesOf(this.#name), ({ id }) => id)]
        : change.rows.flatMap((row) =>
            row.kind === "instance" && row.node === this.#name ? row.id : [],
          );
    for (const id of ids) {
      const instance = catalog.instance(this.#name, id);
      if (instance !== undefined) this.#held.set(id, instance);
      else if (id !== "" && this.#held.delete(id)) this.#registrants.delete(id);
    }
    this.#held.set("", record);
  }

  /** What the settings declare returns with its last results, so that a failed instance does not pass meanwhile. */
  withLastResults(command: RegistryCommand): RegistryCommand {
    const resumed = (id: string, check: Check): Check => {
      const last = this.#lost.get(id)?.checks.find((each) => each.id === check.id);
      return last?.type === check.type
        ? { ...check, status: last.status, output: last.output }
        : check;
    };
    if (command.kind === "set-check" && command.check !== undefined)
      return { ...command, check: resumed(command.id, command.check) };
    if (command.kind !== "register-instance") return command;
    const { registration } = command;
    const checks = registration.checks.map((check) => resumed(registration.id, check));
    return { ...command, registration: { ...registration, checks } };
  }

  forget(): void {
    for (const map of [this.#held, this.#lost, this.#registrants]) map.clear();
    this.#endRestoration();
  }

  #beginRestoration(): void {
    this.#losses++;
    const life = this.#held.get("")?.createIndex;
    this.#lostLife = this.#lost.size === 0 || life === this.#lostLife ? life : undefined;
    if (this.#restoration !== undefined) return;
    const { promise: done, resolve: end } = Promise.withResolvers<void>();
    this.#restoration = { done, end };
  }

  #endRestoration(): void {
    if (this.#lost.size > 0) return;
    this.#restoration?.end();
    this.#restoration = undefined;
    this.#mayUseOwnToken = false;
  }

  /**
   * Call this once the node and what it declares are back. Rejects if something should be tried again.
   * If the node is found removed once more, what is still lost waits for its next return.
   */
  async restore(): Promise<void> {
    const { follower, logger } = this.#parts;
    if (this.#lost.size === 0) return;
    const losses = this.#losses;
    // What seems to be missing is given up, so the copy must not be behind.
    await follower.catchUp();
    // The node comes first, so that its maintenance covers the instances from the start.
    for (const id of [...this.#lost.keys()].sort()) {
      const refusal = await this.#restore(id).catch(async (thrown: unknown) => {
        if (!isLastingRefusal(thrown)) throw thrown;
        // A write for a removed node is refused too, and the copy may not show that removal yet.
        await follower.catchUp();
        return CaucusError.from(thrown).message;
      });
      if (this.#losses !== losses || !this.#held.has("")) return;
      if (refusal !== undefined)
        logger.warn(`a registration can't be restored, so its client must repeat it: ${refusal}`, {
          instance: id,
        });
      this.#lost.delete(id);
      if (!this.#held.has(id)) this.#registrants.delete(id);
    }
    this.#endRestoration();
    logger.info("this node was removed from the registry, and has registered itself again");
  }

  async #restore(id: string): Promise<void> {
    const lost = this.#lost.get(id);
    // What the state has not given back with the node was removed while the copy was behind.
    if (lost === undefined || this.#held.get("")?.createIndex === this.#lostLife) return;
    const node = this.#name;
    const write = async (command: RegistryCommand): Promise<void> => {
      if (!(await writeAs(this.#credentialOf(id), command, this.#parts)))
        throw new CaucusError("timeout", "the copy is behind");
    };
    if ("id" in lost && !lost.isDeclared && !this.#held.has(id)) {
      const command = { node, registration: lost, replaces: "", keepsChecks: false };
      await write({ kind: "register-instance", ...command });
    }
    const now = this.#held.get(id);
    if (now === undefined) return;
    const subject = { node, id, service: "id" in now ? now.service : "" };
    if (lost.maintenance !== undefined && now.maintenance === undefined)
      await write({ kind: "set-maintenance", ...subject, reason: lost.maintenance });
    // A client that has registered its instance again has named the checks that it wants.
    if ("id" in now && !now.isDeclared) return;
    for (const check of lost.checks) {
      if (now.checks.some((each) => each.id === check.id)) continue;
      await write({ kind: "set-check", ...subject, checkId: check.id, check });
    }
  }

  #credentialOf(id: string): Credential {
    const client = this.#registrants.get(id);
    if (!this.#mayUseOwnToken) {
      if (client !== undefined) return client;
      const message = "the cluster has no record of it, and this process has no credential for it";
      throw new CaucusError("permission_denied", message);
    }
    // A secured agent's own token often may not register what its clients have.
    const write = (command: RegistryCommand): Promise<number> =>
      this.#parts.link.write(command).catch((thrown: unknown) => {
        if (client === undefined || CaucusError.from(thrown).code !== "permission_denied")
          throw thrown;
        return client.write(command);
      });
    return { write };
  }
}
