/**
 * What the leader of one term decides about nodes that fall silent. It is a new object in each term,
 * so a new leader gives every node its full time (V3).
 */
import { hiddenAfterMs, type MarkNode, type RegistryNode, type RemoveNode } from "@caucus/kv";
import type { Catalog } from "../catalog.ts";
import { gossips } from "./fleet-agents.ts";

export const RENEW_EVERY_MS = 1_000;
/** V4: a node is down after this silence if gossip has lost it too, and otherwise after the longer one. */
const LAPSE_MS = 3_000;
const SILENCE_MS_MAX = 15_000;
/** V22: an agent that doesn't gossip renews less often, and has no second witness. */
export const FLEET_RENEW_EVERY_MS = 5_000;
const FLEET_SILENCE_MS_MAX = 20_000;
/** V5: for this long, a node that has announced its stop counts as up, unless it names another time. */
export const GRACE_MS = 30_000;
/** V6: nodes that fall silent together lapse up to one renewal apart, so the brake counts them earlier. */
const MISSED_MS: number = LAPSE_MS - 1.25 * RENEW_EVERY_MS;
const FLEET_MISSED_MS: number = 2 * FLEET_RENEW_EVERY_MS;
const BRAKE_NODES_MIN = 3;
const BRAKE_MS: number = 5 * 60_000;
const REMOVE_AFTER_MS: number = 72 * 3_600_000;
/** The 72 hours are told by the date, which can jump. So this much of them must pass under this leader. */
const WITNESSED_MS_MIN = 3_600_000;
/** If two looks are further apart, the leader itself stood still, and could hear nobody. */
const STALL_MS = 1_000;

export interface Look {
  readonly catalog: Pick<Catalog, "instancesOf" | "nodes">;
  readonly nowMs: number;
  /** The cluster's date. */
  readonly dateMs: number;
  /** Whether gossip shows no live node of this name. */
  readonly isLost: (gossipName: string) => boolean;
}

interface Presence {
  node: RegistryNode;
  /** What the record says. A look reads no record of a node that renews, since there are thousands. */
  readonly isUp: boolean;
  readonly isOfFleet: boolean;
  heardMs: number;
  /** Like `heardMs`, but the end of the brake leaves it as it is. */
  renewedMs: number;
  /** Whether it has renewed since it entered its state. */
  hasRenewed: boolean;
  /** While it is down: after what time the next of its instances is hidden. */
  nextHidingMs: number | undefined;
}

export class Presences {
  #known = new Map<string, Presence>();
  #nodes: readonly RegistryNode[] = [];
  #lookedMs: number | undefined;
  #brakedSinceMs: number | undefined;
  #isBraking = false;
  /** No agent without gossip has renewed lately, but it is too early to count them as silent. */
  #mayBeMass = false;

  get isBraking(): boolean {
    return this.#isBraking;
  }

  renew(name: string, nowMs: number): void {
    const presence = this.#known.get(name);
    if (presence === undefined || presence.node.state === "restarting") return;
    presence.heardMs = nowMs;
    presence.renewedMs = nowMs;
    presence.hasRenewed = true;
  }

  /** For how long this leader has not heard from the node, in its present state. */
  silenceMs(name: string, nowMs: number): number {
    return nowMs - (this.#known.get(name)?.heardMs ?? nowMs);
  }

  /** Call this several times a second. It repeats a command until the catalog shows its effect. */
  decide(look: Look): (MarkNode | RemoveNode)[] {
    const { catalog, nowMs } = look;
    const pauseMs = nowMs - (this.#lookedMs ?? nowMs);
    this.#lookedMs = nowMs;
    if (pauseMs > STALL_MS) {
      for (const each of this.#known.values()) {
        each.heardMs = Math.min(nowMs, each.heardMs + pauseMs);
        each.renewedMs = Math.min(nowMs, each.renewedMs + pauseMs);
      }
    }
    this.#follow(catalog.nodes(), nowMs);
    this.#brake(nowMs);
    const commands: (MarkNode | RemoveNode)[] = [];
    for (const presence of this.#known.values()) {
      if (presence.isUp && presence.isOfFleet && nowMs - presence.heardMs < FLEET_MISSED_MS)
        continue;
      const command =
        presence.node.state === "down" ? aboutDown(presence, look) : this.#aboutUp(presence, look);
      if (command !== undefined) commands.push(command);
    }
    return commands;
  }

  #follow(nodes: readonly RegistryNode[], nowMs: number): void {
    if (nodes === this.#nodes) return;
    const before = this.#known;
    [this.#nodes, this.#known] = [nodes, new Map()];
    for (const node of nodes) {
      if (node.state === "external") continue;
      const old = before.get(node.name);
      const isSame = old?.node.session === node.session && old.node.state === node.state;
      const { hasRenewed = false, heardMs = nowMs, renewedMs = nowMs } = isSame ? old : {};
      this.#known.set(node.name, {
        node,
        isUp: node.state === "up",
        isOfFleet: !gossips(node),
        heardMs,
        renewedMs,
        hasRenewed,
        nextHidingMs: undefined,
      });
    }
  }

  #brake(nowMs: number): void {
    const up = [...this.#known.values()].filter(({ isUp }) => isUp);
    const fleet = up.filter(({ isOfFleet }) => isOfFleet);
    const silent = up.filter(
      ({ heardMs, isOfFleet }) => nowMs - heardMs >= MISSED_MS && !isOfFleet,
    ).length;
    const isMost = (silent: number): boolean => silent >= BRAKE_NODES_MIN && 2 * silent > up.length;
    const unheardFor = (ms: number): number =>
      fleet.filter(({ renewedMs }) => nowMs - renewedMs >= ms).length;
    const isMass = isMost(silent + unheardFor(FLEET_MISSED_MS));
    this.#mayBeMass =
      !isMass && unheardFor(MISSED_MS) === fleet.length && isMost(silent + fleet.length);
    // The others are probably on their way back too.
    if (this.#isBraking && !isMass) for (const presence of up) presence.heardMs = nowMs;
    this.#brakedSinceMs = isMass ? (this.#brakedSinceMs ?? nowMs) : undefined;
    this.#isBraking = this.#brakedSinceMs !== undefined && nowMs - this.#brakedSinceMs < BRAKE_MS;
  }

  #aboutUp({ heardMs, node }: Presence, { dateMs, isLost, nowMs }: Look): MarkNode | undefined {
    if (this.#isBraking || this.#mayBeMass) return undefined;
    const silenceMs = nowMs - heardMs;
    const hasLapsed = gossips(node)
      ? silenceMs >= SILENCE_MS_MAX || (silenceMs >= LAPSE_MS && isLost(node.gossipName))
      : silenceMs >= FLEET_SILENCE_MS_MAX;
    const isDown =
      node.state === "restarting" ? silenceMs >= (node.downAtMs || GRACE_MS) : hasLapsed;
    return isDown ? mark(node, "down", dateMs, 0) : undefined;
  }
}

function aboutDown(presence: Presence, look: Look): MarkNode | RemoveNode | undefined {
  const { hasRenewed, heardMs, node } = presence;
  const silenceMs = look.nowMs - heardMs;
  if (hasRenewed && silenceMs < LAPSE_MS) return mark(node, "up", 0, 0);
  // The date may be far ahead, as after a restore, and the node may be about to speak.
  if (silenceMs < SILENCE_MS_MAX) return undefined;
  const downForMs = look.dateMs - node.downAtMs;
  if (downForMs >= REMOVE_AFTER_MS && silenceMs >= WITNESSED_MS_MIN) {
    const reason = "its node has been down for 72 hours";
    return { kind: "remove-node", node: node.name, ifVersion: node.version, reason };
  }
  presence.nextHidingMs ??= Math.min(
    ...[...look.catalog.instancesOf(node.name)]
      .map(hiddenAfterMs)
      .filter((ms) => ms > node.silentMs),
  );
  return downForMs >= presence.nextHidingMs
    ? mark(node, "down", node.downAtMs, downForMs)
    : undefined;
}

export function mark(
  { name, version }: RegistryNode,
  state: MarkNode["state"],
  downAtMs: number,
  silentMs: number,
): MarkNode {
  return { kind: "mark-node", node: name, ifVersion: version, state, downAtMs, silentMs };
}
