/** V3 to V6, V22: the leader marks a node down only after its full time, and not amid a mass silence. */
import type { RegistryNode } from "@caucus/kv";
import { factsOf } from "@caucus/registry";
import type { Report } from "../../kernel/violation.ts";

/** Times are those of the leader's process, without its stalls. */
export class FairVerdicts {
  readonly #report: Report;
  readonly #nodes = new Map<string, { readonly node: RegistryNode; heardMs: number }>();
  /** When a removed node was last missing. The leader may have looked then, or only after its return. */
  readonly #missingMs = new Map<string, number>();
  #term = 0;

  constructor(report: Report) {
    this.#report = report;
  }

  /** Call this whenever the leader, or its copy, has changed. */
  sees(term: number, nodes: readonly RegistryNode[], nowMs: number): void {
    if (term !== this.#term) for (const map of [this.#nodes, this.#missingMs]) map.clear();
    this.#term = term;
    for (const name of this.#nodes.keys())
      if (!nodes.some((node) => node.name === name)) this.#missingMs.set(name, nowMs);
    for (const node of nodes) {
      const { node: before, heardMs = nowMs } = this.#nodes.get(node.name) ?? {};
      const isSame = before?.state === node.state && before.session === node.session;
      this.#nodes.set(node.name, { node, heardMs: isSame ? heardMs : nowMs });
    }
  }

  heard(name: string, nowMs: number): void {
    const known = this.#nodes.get(name);
    if (known?.node.state === "up") known.heardMs = nowMs;
  }

  markedDown(name: string, isLostInGossip: boolean, nowMs: number): void {
    const { heardMs = nowMs, node } = this.#nodes.get(name) ?? {};
    const neededMs = node?.state === "restarting" ? 30_000 : lapseMsOf(node, isLostInGossip);
    if (nowMs - heardMs < neededMs - 1) {
      this.#report(
        `${name} is marked down after ${Math.round(nowMs - heardMs)} ms, not ${neededMs}`,
      );
    }
    const up = [...this.#nodes.values()].filter((each) => each.node.state === "up");
    const silences = up.flatMap(({ heardMs, node }) => {
      const silenceMs = nowMs - Math.max(heardMs, this.#missingMs.get(node.name) ?? heardMs);
      return silenceMs >= lapseMsOf(node, true) ? silenceMs : [];
    });
    const isMass = silences.length >= 3 && 2 * silences.length > up.length;
    if (isMass && node?.state === "up" && Math.max(...silences) < 300_000) {
      this.#report(
        `${name} is marked down while ${silences.length} of ${up.length} nodes are silent`,
      );
    }
  }
}

function lapseMsOf(node: RegistryNode | undefined, isLostInGossip: boolean): number {
  if (node?.meta !== undefined && factsOf(node) !== undefined) return 20_000;
  return isLostInGossip ? 3_000 : 15_000;
}
