/**
 * V7: what a node makes of gossip while it is cut off from the leader. Gossip only takes entries away,
 * and never the last ones.
 */
import { crc32, encodeUtf8 } from "@caucus/base";
import type { Catalog } from "../catalog.ts";
import type { ServiceEntry } from "../service-view.ts";
import { gossips } from "./fleet-agents.ts";
import { GRACE_MS } from "./presences.ts";

/** What gossip says about one node. */
export interface Rumour {
  readonly name: string;
  readonly state: "live" | "dead" | "left" | "unknown";
  /** From {@link failingText}. */
  readonly failing: string;
}

/** So many of a node's failing instances are gossiped: those that failed last. */
const FAILING_MAX = 100;

/** An empty id stands for the checks of the node. */
export function failingText(ids: Iterable<string>): string {
  return [...ids].slice(-FAILING_MAX).map(digestOf).join();
}

function digestOf(id: string): string {
  return crc32(encodeUtf8(id)).toString(16);
}

export class Suspicions {
  /** By the names in gossip. */
  #absentSinceMs = new Map<string, number>();
  #lost: ReadonlySet<string> = new Set();
  #failing: ReadonlyMap<string, ReadonlySet<string>> = new Map();
  #text = "";

  /** Pass no rumours while the node hears its leader. Returns whether any suspicion has changed. */
  observe(rumours: readonly Rumour[], catalog: Pick<Catalog, "nodes">, nowMs: number): boolean {
    const restarting = new Map(
      (rumours.length === 0 ? [] : catalog.nodes())
        .filter(({ state }) => state === "restarting")
        .map(({ downAtMs, gossipName }) => [gossipName, downAtMs]),
    );
    const live = new Set(rumours.filter(({ state }) => state === "live").map(({ name }) => name));
    const absent = rumours.filter(({ name, state }) => state !== "unknown" && !live.has(name));
    const before = this.#absentSinceMs;
    this.#absentSinceMs = new Map(absent.map(({ name }) => [name, before.get(name) ?? nowMs]));
    const lost = absent.filter(({ name, state }) => {
      const hasGrace = state === "left" || restarting.has(name);
      return !hasGrace || nowMs - (before.get(name) ?? nowMs) >= (restarting.get(name) || GRACE_MS);
    });
    const failing = rumours.filter((rumour) => rumour.failing !== "");
    const text = JSON.stringify([lost.map(({ name }) => name), failing]);
    if (text === this.#text) return false;
    this.#text = text;
    this.#lost = new Set(lost.map(({ name }) => name));
    this.#failing = new Map(failing.map((each) => [each.name, new Set(each.failing.split(","))]));
    return true;
  }

  /** Those of the entries that should get traffic. */
  available(entries: readonly ServiceEntry[]): readonly ServiceEntry[] {
    const healthy = entries.filter(({ status }) => status !== "critical");
    const trusted = healthy.filter((entry) => !this.#suspects(entry));
    return trusted.length === 0 ? healthy : trusted;
  }

  #suspects({ instance, node }: ServiceEntry): boolean {
    if (node.state === "external" || !gossips(node)) return false;
    const failing = this.#failing.get(node.gossipName);
    return (
      this.#lost.has(node.gossipName) ||
      (failing !== undefined && (failing.has(digestOf("")) || failing.has(digestOf(instance.id))))
    );
  }
}
