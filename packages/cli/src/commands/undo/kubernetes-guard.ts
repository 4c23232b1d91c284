/**
 * Keeps a revert or an import from making Kubernetes delete objects. Its garbage collector deletes an object
 * as soon as it sees that all owners are missing, also while they are only waiting to be written. Some
 * deletions also destroy what an object stands for, such as the data of a volume.
 */
import { CaucusError, printable } from "@caucus/base";
import { type CommandContext, ExitError, type FlagOption } from "@caucus/cli-base";
import type { KeySource } from "./key-source.ts";
import { CHECK_ENCRYPTION, encryptionDoubts } from "./kubernetes-encryption.ts";
import {
  claimKeyOf,
  type Loss,
  lossesBetween,
  lostClaimText,
  type World,
} from "./kubernetes-losses.ts";
import {
  type KubernetesObject,
  type Objects,
  opaqueObject,
  readKubernetesObject,
} from "./kubernetes-object.ts";
import { kubernetesRootOf, nameOf, namespaceKeysOf, placeOf } from "./kubernetes-place.ts";

export const CONTROLLERS_STOPPED_OPTION: Pick<FlagOption, "doc" | "settableBy" | "type"> = {
  type: "flag",
  settableBy: "flag",
  doc: "Confirms that Kubernetes' controller manager and operators are stopped. Objects with owners, and encrypted ones, are written only with this option.",
};

export const DESTROY_OBJECTS_OPTION: Pick<FlagOption, "doc" | "settableBy" | "type"> = {
  type: "flag",
  settableBy: "flag",
  doc: "Confirms that Kubernetes namespaces, resource definitions and objects with finalizers may be deleted or replaced. That can destroy the data of volumes, which no revert brings back.",
};

export interface GuardFlags {
  readonly controllersStopped: boolean;
  readonly destroyObjects: boolean;
  readonly encryptionChecked: boolean;
  readonly dryRun: boolean;
}

export const STOP_CONTROLLERS =
  "stop kube-controller-manager and all operators, and add --controllers-stopped";

const DOOMED_ADVICE =
  "stopping the controllers only delays those deletions: take the owners and all their dependents back together, to a time before their deletion began";

/** An object below one of OpenShift's prefixes can own one below the other. */
const OPENSHIFT_ROOTS: readonly string[] = ["/kubernetes.io/", "/openshift.io/"];
/** The lines above a refusal name all of them. */
const NAMED_VOLUMES_MAX = 10;

export interface KubernetesReview {
  /** Lines for the user: each object that Kubernetes would delete afterwards, and what could not be checked. */
  readonly warnings: readonly string[];
  /** How many objects it would delete. */
  readonly doomed: number;
  /** Why the controllers must be stopped, if they must. */
  readonly danger: string | undefined;
  /** Whether an API server may be unable to decrypt an object. */
  readonly mayBeUnreadable: boolean;
  /** What no later revert can undo. */
  readonly losses: readonly Loss[];
}

/** Collects the writes to keys of Kubernetes. It keeps a few hundred bytes for each object, and no values. */
export class KubernetesWrites {
  /** Undefined for a deletion. */
  readonly #written = new Map<string, KubernetesObject | undefined>();
  /** The keys whose present values are replaced or deleted. */
  readonly #replacing = new Set<string>();
  readonly #roots = new Set<string>();
  /** The longest prefix of all keys whose present values may be replaced, for each root. */
  readonly #replaced = new Map<string, string>();

  get roots(): ReadonlySet<string> {
    return this.#roots;
  }

  get mayReplace(): boolean {
    return this.#replacing.size > 0;
  }

  /** Other keys are passed over. Without `mayReplace`, a key that exists stays as it is. */
  add(
    key: string,
    value: Buffer | undefined,
    mayReplace: boolean,
    root: string | undefined = kubernetesRootOf(key, value),
  ): void {
    if (root === undefined) return;
    this.#roots.add(root);
    this.#written.set(key, value && readKubernetesObject(value, key));
    if (!mayReplace) return;
    this.#replacing.add(key);
    this.#replaced.set(root, commonPrefix(this.#replaced.get(root) ?? key, key));
  }

  /** Reads all objects of Kubernetes only if owners are involved. */
  async review(present: KeySource): Promise<KubernetesReview> {
    const replaced =
      (await readObjects(present, this.#replaced.values())) ??
      (await readEach(present, this.#replacing));
    const [owned, unreadable]: [string[], string[]] = [[], []];
    let endsAnOwner = false;
    for (const [key, after] of this.#written) {
      const before = replaced.get(key);
      if ([before, after].some((side) => side?.isReadable === false)) unreadable.push(key);
      if ([before, after].some((side) => side?.owners.length || side?.account)) owned.push(key);
      if (after?.isTerminating || (before && before.uid !== after?.uid)) endsAnOwner = true;
    }
    const involvesOwners = owned.length > 0 || endsAnOwner;
    const all = await readObjects(present, this.#scope(involvesOwners));
    const known = new Map([...replaced, ...(all ?? [])]);
    const worldOf = (objects: Objects): World => ({
      objects,
      doomed: doomedIn(objects, involvesOwners && all !== undefined),
    });
    const [before, after] = [worldOf(known), worldOf(this.#appliedTo(known))];
    const warnings = this.#doomed(before, after);
    const doomed = warnings.length;
    const danger =
      dangerText(owned, "with owners") ??
      dangerText(unreadable, "that can't be read, and may have owners") ??
      (doomed > 0 ? "Kubernetes would delete the objects named above" : undefined);
    if (doomed > 0) warnings.push(DOOMED_ADVICE);
    const unknown = [...(all?.values() ?? [])].filter(({ isReadable }) => !isReadable).length;
    if (involvesOwners && all === undefined)
      warnings.push(`owners were not checked: that takes reading all of ${[...this.#roots]}`);
    else if (involvesOwners && unknown > 0)
      warnings.push(`objects that are encrypted or can't be read were not checked: ${unknown}`);
    const losses = lossesBetween(before, after);
    const doubts = await encryptionDoubts(this.#written, present);
    const lines = [
      ...warnings,
      ...(all === undefined ? [] : this.#missingParts(after.objects)),
      ...doubts,
      ...losses.map(({ text }) => text),
    ];
    const mayBeUnreadable = doubts.length > 0;
    return { warnings: lines.map(printable), doomed, danger, mayBeUnreadable, losses };
  }

  #scope(involvesOwners: boolean): Iterable<string> {
    if (involvesOwners)
      return new Set(
        [...this.#roots].flatMap((root) =>
          OPENSHIFT_ROOTS.includes(root) ? OPENSHIFT_ROOTS : root,
        ),
      );
    const prefixes = new Set<string>();
    for (const [key, object] of this.#written) {
      if (object === undefined) continue;
      const { home } = placeOf(key, object);
      const related = [...namespaceKeysOf(key, object), claimKeyOf(key, object) ?? []].flat();
      for (const other of related) prefixes.add(other.slice(0, other.lastIndexOf("/") + 1));
      if (object.volume !== "") prefixes.add(`${home}persistentvolumes/`);
    }
    return prefixes;
  }

  #appliedTo(objects: Objects): Objects {
    const after = new Map(objects);
    for (const [key, object] of this.#written) {
      if (object === undefined) after.delete(key);
      else if (this.#replacing.has(key) || !after.has(key)) after.set(key, object);
    }
    return after;
  }

  /** What is being deleted anyway is named only if it is written. */
  #doomed(before: World, after: World): string[] {
    return [...after.doomed]
      .filter(([key]) => this.#written.has(key) || !before.doomed.has(key))
      .map(([key, why]) => `Kubernetes would delete ${key}, because ${why}`);
  }

  /** Kubernetes keeps an object without a namespace, but nothing can be created beside it. */
  #missingParts(after: Objects): Set<string> {
    const lines = new Set<string>();
    for (const [key, object] of this.#written) {
      if (object === undefined) continue;
      if (object.namespace !== "" && !namespaceKeysOf(key, object).some((one) => after.has(one)))
        lines.add(`the namespace ${object.namespace} would not exist, so bring that back too`);
      for (const line of lostClaimText(key, object, after)) lines.add(line);
    }
    return lines;
  }
}

/**
 * Prints the warnings. Throws ExitError `refused` if a confirmation is missing, except in a dry run.
 * `sparing` names the option with which the command leaves existing objects alone.
 */
export function applyReview(
  { danger, doomed, losses, mayBeUnreadable, warnings }: KubernetesReview,
  flags: GuardFlags,
  { stderr }: CommandContext,
  sparing: string,
): void {
  for (const warning of warnings) stderr.write(`${warning}\n`);
  const reasons = losses.length > 0 && !flags.destroyObjects ? [lossText(losses, sparing)] : [];
  const alternative = doomed > 0 ? "follow the advice above, or to write it anyway, " : "";
  if (danger !== undefined && !flags.controllersStopped)
    reasons.push(`${danger}; ${alternative}${STOP_CONTROLLERS}`);
  if (mayBeUnreadable && !flags.encryptionChecked)
    reasons.push(`Kubernetes may be unable to read the values named above; ${CHECK_ENCRYPTION}`);
  if (reasons.length === 0) return;
  const message = reasons.join(". Also, ");
  if (!flags.dryRun) throw new ExitError("refused", `${message} (nothing was written)`);
  stderr.write(`${message}\n`);
}

function lossText(losses: readonly Loss[], sparing: string): string {
  const volumes = [...new Set(losses.flatMap(({ volume }) => volume || []))];
  const more = volumes.length - NAMED_VOLUMES_MAX;
  const named = `${volumes.slice(0, NAMED_VOLUMES_MAX).join(", ")}${more > 0 ? ` and ${more} more` : ""}`;
  const [stake, retain] =
    volumes.length === 0
      ? ["", ""]
      : [`; volumes at stake: ${named}`, "set the reclaim policy of the volumes to Retain, and "];
  return printable(
    `this has effects outside the store that can't be undone (${firstOf([...new Set(losses.map(({ key }) => key))])}, named above)${stake}. Existing objects are spared with ${sparing}; to go on anyway, ${retain}add --destroy-objects`,
  );
}

/** Call this after the writes. Returns whether Kubernetes will keep all objects. */
export function confirmKept({ doomed }: KubernetesReview, { stderr }: CommandContext): boolean {
  if (doomed > 0)
    stderr.write(
      `do not start the controllers yet: Kubernetes would delete ${doomed === 1 ? "1 object" : `${doomed} objects`}, named above\n`,
    );
  return doomed === 0;
}

function dangerText(keys: readonly string[], kind: string): string | undefined {
  if (keys.length === 0) return undefined;
  return `this writes objects of Kubernetes ${kind} (${printable(firstOf(keys))}), which running controllers may delete for good`;
}

function firstOf(keys: readonly string[]): string {
  return `${keys[0]}${keys.length > 1 ? ` and ${keys.length - 1} more` : ""}`;
}

/** A token may have permissions for each key, but not for a prefix of them all. */
export async function readEach(present: KeySource, keys: Iterable<string>): Promise<Objects> {
  const objects: Objects = new Map();
  for (const key of keys) {
    const found = await readObjects(present, [key], true);
    const object = found === undefined ? opaqueObject() : found.get(key);
    if (object !== undefined) objects.set(key, object);
  }
  return objects;
}

/** Undefined if the caller may not read them. Keys with a lease are events, which own nothing. */
async function readObjects(
  present: KeySource,
  prefixes: Iterable<string>,
  isExact = false,
): Promise<Objects | undefined> {
  const objects: Objects = new Map();
  try {
    for (const prefix of prefixes)
      for await (const page of present.pages(
        { prefix, isExact },
        await present.latest({ prefix, isExact }),
      ))
        for (const { encoding, key, lease, value } of page)
          if (lease === undefined)
            objects.set(key, readKubernetesObject(Buffer.from(value, encoding), key));
  } catch (thrown) {
    if (CaucusError.from(thrown).code === "permission_denied") return undefined;
    throw thrown;
  }
  return objects;
}

/** The keys of the objects that the controllers would delete, each with the reason. */
function doomedIn(objects: Objects, hasAllOwners: boolean): Map<string, string> {
  const living = new Set<string>();
  /** An object that can't be read may be the owner of that name. */
  const unreadableNames = new Set<string>();
  for (const [key, { isReadable, uid }] of objects) {
    if (isReadable) living.add(uid);
    else unreadableNames.add(nameOf(key));
  }
  const doomed = new Map<string, string>();
  const hasAccount = (key: string, secret: KubernetesObject): boolean => {
    if (secret.account === undefined) return true;
    const { name, uid } = secret.account;
    const accountKey = `${placeOf(key, secret).home}serviceaccounts/${secret.namespace}/${name}`;
    const found = doomed.has(accountKey) ? undefined : objects.get(accountKey);
    return found !== undefined && (!found.isReadable || uid === "" || uid === found.uid);
  };
  const whyDoomed = (key: string, object: KubernetesObject): string | undefined => {
    const { account, isTerminating, namespace, owners } = object;
    // Kubernetes begins most deletions with a write, so the revision before the last one is too late.
    if (isTerminating) return "its deletion had begun by then";
    if (namespaceKeysOf(key, object).some((one) => objects.get(one)?.isTerminating))
      return `its namespace ${namespace} would be terminating`;
    if (!hasAllOwners) return undefined;
    if (!hasAccount(key, object))
      return `its ServiceAccount ${account?.name} (uid ${account?.uid || "any"}) would not exist`;
    if (owners.some(({ name, uid }) => living.has(uid) || unreadableNames.has(name))) return;
    const names = owners.map(({ kind, name, uid }) => `${kind} ${name} (uid ${uid})`);
    return names.length > 0 ? `its owner ${names.join(" and ")} would not exist` : undefined;
  };
  // Each pass finds the dependents of what the one before has found.
  for (let found = -1; found < doomed.size; ) {
    found = doomed.size;
    for (const [key, object] of objects) {
      const why = doomed.has(key) ? undefined : whyDoomed(key, object);
      if (why === undefined) continue;
      doomed.set(key, why);
      living.delete(object.uid);
    }
  }
  return doomed;
}

/** Ends at a slash or with a whole key, so that it cuts no character in two. */
function commonPrefix(one: string, other: string): string {
  let prefix = one;
  while (!other.startsWith(prefix)) prefix = prefix.replace(/[^/]*\/?$/, "");
  return prefix;
}
