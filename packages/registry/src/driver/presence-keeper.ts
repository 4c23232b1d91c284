import type { Logger } from "@caucus/base";
import {
  isExpiredRemoval,
  type RegistryCommand,
  type Removal,
  type RemoveNode,
  STATE_LEVEL,
} from "@caucus/kv";
import type { Catalog } from "../core/catalog.ts";
import { evictions } from "../core/presence/evictions.ts";
import { Presences } from "../core/presence/presences.ts";
import type { Timers, Witness } from "./ports.ts";

const WRITES_MAX = 64;
const BRAKE =
  "most nodes of the registry have fallen silent together, so none is marked down for five minutes: the members may be cut off from them";

/** What only a member has. */
export interface Leadership {
  /** Undefined unless this node leads. */
  term(): number | undefined;
  /** The cluster's date, in ms since the epoch. */
  dateMs(): number;
  /** Decides how much the registry holds. */
  stateLevel?(): number;
  /** The oldest record of a removed node that the state has. */
  oldestRemoval(): Removal | undefined;
  /** Fails unless this node leads. */
  write(command: RegistryCommand): Promise<number>;
  /** `hear` is told the nodes that renew their presence here. */
  onRenewals(hear: (nodes: readonly string[]) => void): void;
}

export interface PresenceKeeperParts {
  readonly leadership: Leadership;
  readonly catalog: Catalog;
  readonly witness: Witness;
  readonly timers: Timers;
  readonly logger: Logger;
}

/** While this node leads, records which nodes are down. */
export class PresenceKeeper {
  readonly #parts: PresenceKeeperParts;
  readonly #writing = new Set<string>();
  #led: { readonly term: number; readonly presences: Presences } | undefined;

  constructor(parts: PresenceKeeperParts) {
    this.#parts = parts;
    parts.leadership.onRenewals((nodes) => {
      const nowMs = parts.timers.nowMs();
      for (const node of nodes) this.#led?.presences.renew(node, nowMs);
    });
  }

  get warning(): string | undefined {
    return this.#led?.presences.isBraking === true ? BRAKE : undefined;
  }

  get isLeading(): boolean {
    return this.#led !== undefined;
  }

  look(): void {
    const { catalog, leadership, logger, timers, witness } = this.#parts;
    const term = catalog.isLoaded ? leadership.term() : undefined;
    if (term !== this.#led?.term) {
      this.#led = term === undefined ? undefined : { term, presences: new Presences() };
    }
    if (this.#led === undefined) return;
    let live: ReadonlySet<string> | undefined;
    const isLost = (gossipName: string): boolean => {
      // A node that gossip has only just met may well be alive.
      const known = (): string[] =>
        witness
          .rumours()
          .flatMap(({ name, state }) => (state === "live" || state === "unknown" ? name : []));
      live ??= new Set(known());
      return !live.has(gossipName);
    };
    const wasBraking = this.#led.presences.isBraking;
    const look = { catalog, isLost, nowMs: timers.nowMs(), dateMs: leadership.dateMs() };
    const commands = this.#led.presences.decide(look);
    if (!wasBraking && this.#led.presences.isBraking) logger.warn(BRAKE);
    const { presences } = this.#led;
    const level = leadership.stateLevel?.() ?? STATE_LEVEL.fleets;
    const silenceMsOf = (node: string): number => presences.silenceMs(node, look.nowMs);
    const evicted = presences.isBraking ? [] : evictions(catalog, level, look.dateMs, silenceMsOf);
    for (const command of commands.concat(
      evicted,
      expiries(leadership.oldestRemoval(), look.dateMs),
    )) {
      const { node } = command;
      if (this.#writing.has(node) || this.#writing.size >= WRITES_MAX) continue;
      this.#writing.add(node);
      const end = (): void => void this.#writing.delete(node);
      leadership.write(command).then(end, end);
    }
  }
}

/** K202: one record at each look, which is 18,000 an hour. */
function expiries(oldest: Removal | undefined, dateMs: number): RemoveNode[] {
  if (oldest === undefined || !isExpiredRemoval(oldest, dateMs)) return [];
  const { name, version } = oldest.node;
  return [{ kind: "remove-node", node: name, ifVersion: version, reason: "it has not returned" }];
}
