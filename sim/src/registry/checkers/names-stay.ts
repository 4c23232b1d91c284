/** V11: a name goes to another address only after its holder is down or has left. */
import type { RegistryNode } from "@caucus/kv";
import type { Report } from "../../kernel/violation.ts";

export class NamesStay {
  readonly #report: Report;
  readonly #nodes = new Map<string, RegistryNode | undefined>();

  constructor(report: Report) {
    this.#report = report;
  }

  /** Call this after each command about the node. */
  committed(name: string, node: RegistryNode | undefined): void {
    const before = this.#nodes.get(name);
    this.#nodes.set(name, node);
    if (before === undefined || node === undefined || before.state === "down") return;
    if (before.address !== node.address) {
      this.#report(
        `${name} went to ${node.address} while it was ${before.state} at ${before.address}`,
      );
    }
  }
}
