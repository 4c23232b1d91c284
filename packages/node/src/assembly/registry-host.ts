import type { RegistryHost } from "../api/registry-host.ts";
import type { Administration } from "./administration.ts";
import type { Lifecycle } from "./lifecycle.ts";

/** The agent that waits for this has a second until it turns to another member. */
const RENEW_TIMEOUT_MS = 800;

/** Hands the registry, which is outside of the node, what it needs of it. */
export class NodeRegistryHost implements RegistryHost {
  readonly #lifecycle: Lifecycle;
  readonly #administration: Administration;
  written: () => void = () => {};
  applied: () => void = () => {};
  renewed: (nodes: readonly string[]) => void = () => {};

  constructor(lifecycle: Lifecycle, administration: Administration) {
    this.#lifecycle = lifecycle;
    this.#administration = administration;
    lifecycle.signal.addEventListener("abort", () => this.applied());
  }

  leadingTerm(): number | undefined {
    if (this.#lifecycle.whyRefused() !== undefined) return undefined;
    const view = this.#lifecycle.active?.raft.driver.view();
    return view?.role === "leader" ? view.term : undefined;
  }

  async renewOnLeader(nodes: readonly string[]): Promise<number> {
    const { index } = await (this.leadingTerm() === undefined
      ? this.#administration.askLeader("renew-presences", { nodes }, RENEW_TIMEOUT_MS)
      : this.#administration.onLeader("renew-presences", { nodes }));
    return index;
  }

  onWritten(listener: () => void): void {
    this.written = listener;
  }

  onApplied(listener: () => void): void {
    this.applied = listener;
  }

  onRenewals(hear: (nodes: readonly string[]) => void): void {
    this.renewed = hear;
  }
}
