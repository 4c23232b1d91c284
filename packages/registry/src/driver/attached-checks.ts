/** V21: the checks that a node's settings name for instances which others register on it. */
import {
  CHECK_DEFINITION,
  type Check,
  isSame,
  type Registration,
  type RegistryCommand,
} from "@caucus/kv";
import { asDeclared, newCheck } from "../core/definitions.ts";
import type { Follower } from "./follower.ts";
import { outputClearings } from "./registry-writes.ts";

export interface AttachedCheck {
  /** The id of the instance, which need not exist. */
  readonly instance: string;
  readonly check: Check;
}

/**
 * A stored check has this header, so that a later process can remove it once the settings no longer name
 * it. A field of its own would need a state level.
 */
const MARK = ["Caucus-Check-Source", "file"] as const;

const NONE: readonly AttachedCheck[] = [];

/** A misspelt id may have been meant for any instance of the node, which would pass without its check. */
export const UNKNOWN_INSTANCE_CHECK: Check = asDeclared(
  newCheck({
    id: "_file_mistake_service_id",
    name: "Unknown service_id in a service file",
    type: "manual",
    output:
      "A check in --consul-config-dir has a service_id that nobody has registered. The node's log names it; register that instance, or correct the file and reload",
  }),
);

export interface AttachedChecksParts {
  readonly declared: () => readonly Registration[];
  /** The same array for as long as nothing changes. */
  readonly attachedChecks?: () => readonly AttachedCheck[];
  readonly follower: Follower;
}

/** Each check is set once in each life of its instance, so that its removal lasts until the next reload. */
export class AttachedChecks {
  readonly #node: string;
  readonly #parts: AttachedChecksParts;
  /** The life of the instance in which the check has been set. */
  readonly #setIn = new WeakMap<AttachedCheck, string>();
  /** The ids in the settings that this process has seen as instances. */
  #seen: ReadonlySet<string> = new Set();
  /** The settings whose former checks have been removed, and from which cluster. */
  #tidied: { readonly all: readonly AttachedCheck[]; readonly origin: unknown } | undefined;

  constructor(node: string, parts: AttachedChecksParts) {
    this.#node = node;
    this.#parts = parts;
  }

  /** Whether an instance has come that still lacks its checks. */
  get isDue(): boolean {
    return (this.#parts.attachedChecks?.() ?? NONE).some((each) => this.#dueLifeOf(each));
  }

  /** The checks whose instance has not existed since they were read. Call it only with a loaded copy. */
  unknown(): readonly AttachedCheck[] {
    const { attachedChecks, declared, follower } = this.#parts;
    const all = attachedChecks?.() ?? NONE;
    const exists = (id: string): boolean => {
      const instance = follower.catalog.instance(this.#node, id);
      // One that only earlier settings had is about to be removed.
      return instance?.isDeclared === false || declared().some((each) => each.id === id);
    };
    const ids = all.map(({ instance }) => instance);
    this.#seen = new Set(ids.filter((id) => this.#seen.has(id) || exists(id)));
    return all.filter(({ instance }) => !this.#seen.has(instance));
  }

  /** Rejects if a write is refused, after all others have been tried. */
  async mend(write: (command: RegistryCommand) => Promise<unknown>): Promise<void> {
    const all = this.#parts.attachedChecks?.() ?? NONE;
    const { origin } = this.#parts.follower;
    const isTidy = this.#tidied?.all === all && this.#tidied.origin === origin;
    const outcomes = await Promise.allSettled([
      ...(isTidy ? [] : this.#removals(all).map(write)),
      ...all.map((each) => this.#attach(each, write)),
    ]);
    const failed = outcomes.find((outcome) => outcome.status === "rejected");
    if (failed !== undefined) throw failed.reason;
    this.#tidied = { all, origin };
  }

  async #attach(
    attached: AttachedCheck,
    write: (command: RegistryCommand) => Promise<unknown>,
  ): Promise<void> {
    const life = this.#dueLifeOf(attached);
    const instance = this.#parts.follower.catalog.instance(this.#node, attached.instance);
    if (life === undefined || instance === undefined) return;
    const { checks, id, node, service } = instance;
    const check = { ...attached.check, headers: [...attached.check.headers, MARK] };
    const command = { kind: "set-check", node, id, service, checkId: check.id, check } as const;
    if (!checks.some((held) => isSame(CHECK_DEFINITION, held, check)))
      for (const each of [...outputClearings(this.#parts.follower.catalog, command), command])
        await write(each);
    this.#setIn.set(attached, life);
  }

  /** Undefined if the instance is missing, or has had the check. */
  #dueLifeOf(attached: AttachedCheck): string | undefined {
    const { catalog, origin } = this.#parts.follower;
    const instance = catalog.instance(this.#node, attached.instance);
    const life = instance && `${origin} ${instance.createIndex}`;
    return life === this.#setIn.get(attached) ? undefined : life;
  }

  #removals(all: readonly AttachedCheck[]): RegistryCommand[] {
    const { declared, follower } = this.#parts;
    const isNamed = (id: string, checkId: string): boolean =>
      all.some(({ check, instance }) => instance === id && check.id === checkId) ||
      // Its registration replaces all checks of such an instance.
      declared().some((each) => each.id === id && each.checks.some((own) => own.id === checkId));
    return [...follower.catalog.instancesOf(this.#node)].flatMap(({ checks, id, node, service }) =>
      checks
        .filter((check) => check.headers.at(-1)?.[0] === MARK[0] && !isNamed(id, check.id))
        .map(({ id: checkId }) => ({
          kind: "set-check",
          node,
          id,
          service,
          checkId,
          check: undefined,
        })),
    );
  }
}
