/**
 * Keeps a revert or an import from making Kubernetes delete objects. Its garbage collector deletes an object
 * as soon as it sees that all owners are missing, also while they are only waiting to be written.
 */
import { CaucusError, printable } from "@caucus/base";
import { type CommandContext, ExitError, type FlagOption } from "@caucus/cli-base/internal";
import type { KeySource } from "./key-source.ts";
import {
  type KubernetesObject,
  kubernetesRootOf,
  readKubernetesObject,
  UNREADABLE,
} from "./kubernetes-object.ts";

export const CONTROLLERS_STOPPED_OPTION: Pick<FlagOption, "doc" | "settableBy" | "type"> = {
  type: "flag",
  settableBy: "flag",
  doc: "Confirms that Kubernetes' controller manager and operators are stopped. Objects with owners, and encrypted ones, are written only with this option.",
};

export const STOP_CONTROLLERS =
  "stop kube-controller-manager and all operators, and add --controllers-stopped";

const DOOMED_ADVICE =
  "stopping the controllers only delays those deletions: take the owners and all their dependents back together, to a time before their deletion began";

/** An object below one of OpenShift's prefixes can own one below the other. */
const OPENSHIFT_ROOTS: readonly string[] = ["/kubernetes.io/", "/openshift.io/"];
const NAMESPACE_KEY = /^\/[^/]+\/namespaces\/([^/]+)$/;

/** By their keys. */
type Objects = Map<string, KubernetesObject>;

export interface KubernetesReview {
  /** Lines for the user: each object that Kubernetes would delete afterwards, and what could not be checked. */
  readonly warnings: readonly string[];
  /** How many objects it would delete. */
  readonly doomed: number;
  /** Why the controllers must be stopped, if they must. */
  readonly danger: string | undefined;
}

/** Collects the writes to keys of Kubernetes. It keeps a few hundred bytes for each object, and no values. */
export class KubernetesWrites {
  /** Undefined for a deletion. */
  readonly #written = new Map<string, KubernetesObject | undefined>();
  readonly #roots = new Set<string>();
  /** The longest prefix of all keys whose present values may be replaced, for each root. */
  readonly #replaced = new Map<string, string>();

  get roots(): ReadonlySet<string> {
    return this.#roots;
  }

  /** Other keys are passed over. Without `mayReplace`, a key that exists stays as it is. */
  add(key: string, value: Buffer | undefined, mayReplace: boolean): void {
    const root = kubernetesRootOf(key, value);
    if (root === undefined) return;
    this.#roots.add(root);
    this.#written.set(key, value && readKubernetesObject(value));
    if (mayReplace) this.#replaced.set(root, commonPrefix(this.#replaced.get(root) ?? key, key));
  }

  /** Reads all objects of Kubernetes only if owners are involved. */
  async review(present: KeySource): Promise<KubernetesReview> {
    if (this.#written.size === 0) return { warnings: [], doomed: 0, danger: undefined };
    const replaced = await readObjects(present, this.#replaced.values());
    const [owned, unreadable]: [string[], string[]] = [[], []];
    let endsAnOwner = false;
    for (const [key, after] of this.#written) {
      const before = replaced === undefined ? UNREADABLE : replaced.get(key);
      if ([before, after].some((side) => side?.isReadable === false)) unreadable.push(key);
      if ([before, after].some((side) => side?.owners.length)) owned.push(key);
      if (after?.isTerminating || (before && before.uid !== after?.uid)) endsAnOwner = true;
    }
    const involvesOwners = owned.length > 0 || endsAnOwner;
    const all = await readObjects(present, this.#scope(involvesOwners));
    const after = all && this.#appliedTo(all);
    const warnings = all && after ? this.#doomed(all, after) : [];
    const doomed = warnings.length;
    const danger =
      dangerText(owned, "with owners") ??
      dangerText(unreadable, "that can't be read, and may have owners") ??
      (doomed > 0 ? "Kubernetes would delete the objects named above" : undefined);
    if (doomed > 0) warnings.push(DOOMED_ADVICE);
    if (after !== undefined) warnings.push(...this.#missingNamespaces(after));
    const unknown = [...(all?.values() ?? [])].filter(({ isReadable }) => !isReadable).length;
    if (involvesOwners && all === undefined)
      warnings.push(`owners were not checked: that takes reading all of ${[...this.#roots]}`);
    else if (involvesOwners && unknown > 0)
      warnings.push(`objects that are encrypted or can't be read were not checked: ${unknown}`);
    return { warnings: warnings.map(printable), doomed, danger };
  }

  #scope(involvesOwners: boolean): Iterable<string> {
    const roots = [...this.#roots];
    if (!involvesOwners) return roots.map((root) => `${root}namespaces/`);
    return new Set(
      roots.flatMap((root) => (OPENSHIFT_ROOTS.includes(root) ? OPENSHIFT_ROOTS : root)),
    );
  }

  #appliedTo(objects: Objects): Objects {
    const after = new Map(objects);
    for (const [key, object] of this.#written) {
      const isReplaced = [...this.#replaced.values()].some((prefix) => key.startsWith(prefix));
      if (object === undefined) after.delete(key);
      else if (isReplaced || !after.has(key)) after.set(key, object);
    }
    return after;
  }

  /** What is being deleted anyway is named only if it is written. */
  #doomed(before: Objects, after: Objects): string[] {
    const anyway = doomedIn(before);
    return [...doomedIn(after)]
      .filter(([key]) => this.#written.has(key) || !anyway.has(key))
      .map(([key, why]) => `Kubernetes would delete ${key}, because ${why}`);
  }

  /** Kubernetes keeps such objects, but nothing can be created beside them. */
  #missingNamespaces(after: Objects): string[] {
    const existing = new Set(
      [...after.keys()].flatMap((key) => NAMESPACE_KEY.exec(key)?.[1] ?? []),
    );
    const used = new Set([...this.#written.values()].flatMap((object) => object?.namespace || []));
    return [...used]
      .filter((name) => !existing.has(name))
      .map((name) => `the namespace ${name} would not exist, so bring that back too`);
  }
}

/** Prints the warnings. Throws ExitError `refused` if the controllers must be stopped, except in a dry run. */
export function applyReview(
  { danger, doomed, warnings }: KubernetesReview,
  flags: { readonly controllersStopped: boolean; readonly dryRun: boolean },
  { stderr }: CommandContext,
): void {
  for (const warning of warnings) stderr.write(`${warning}\n`);
  if (danger === undefined || flags.controllersStopped) return;
  const alternative = doomed > 0 ? "follow the advice above, or to write it anyway, " : "";
  const message = `${danger}; ${alternative}${STOP_CONTROLLERS}`;
  if (!flags.dryRun) throw new ExitError("refused", `${message} (nothing was written)`);
  stderr.write(`${message}\n`);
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
  const more = keys.length > 1 ? ` and ${keys.length - 1} more` : "";
  return `this writes objects of Kubernetes ${kind} (${printable(`${keys[0]}`)}${more}), which running controllers may delete for good`;
}

/** Undefined if the caller may not read them. Keys with a lease are events, which own nothing. */
async function readObjects(
  present: KeySource,
  prefixes: Iterable<string>,
): Promise<Objects | undefined> {
  const objects: Objects = new Map();
  try {
    for (const prefix of prefixes)
      for await (const page of present.pages({ prefix }, await present.latest({ prefix })))
        for (const { encoding, key, lease, value } of page)
          if (lease === undefined)
            objects.set(key, readKubernetesObject(Buffer.from(value, encoding)));
  } catch (thrown) {
    if (CaucusError.from(thrown).code === "permission_denied") return undefined;
    throw thrown;
  }
  return objects;
}

/** The keys of the objects that the controllers would delete, each with the reason. */
function doomedIn(objects: Objects): Map<string, string> {
  const living = new Set<string>();
  /** An object that can't be read may be the owner of that name. */
  const unreadableNames = new Set<string>();
  const terminating = new Set<string | undefined>();
  for (const [key, { isReadable, isTerminating, uid }] of objects) {
    if (isReadable) living.add(uid);
    else unreadableNames.add(key.slice(key.lastIndexOf("/") + 1));
    if (isTerminating) terminating.add(NAMESPACE_KEY.exec(key)?.[1]);
  }
  const whyDoomed = ({
    isTerminating,
    namespace,
    owners,
  }: KubernetesObject): string | undefined => {
    // Kubernetes begins most deletions with a write, so the revision before the last one is too late.
    if (isTerminating) return "its deletion had begun by then";
    if (terminating.has(namespace)) return `its namespace ${namespace} would be terminating`;
    if (owners.some(({ name, uid }) => living.has(uid) || unreadableNames.has(name))) return;
    const names = owners.map(({ kind, name, uid }) => `${kind} ${name} (uid ${uid})`);
    return names.length > 0 ? `its owner ${names.join(" and ")} would not exist` : undefined;
  };
  const doomed = new Map<string, string>();
  // Each pass finds the dependents of what the one before has found.
  for (let found = -1; found < doomed.size; ) {
    found = doomed.size;
    for (const [key, object] of objects) {
      const why = doomed.has(key) ? undefined : whyDoomed(object);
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
