/** K201, V33: a removed node gets back exactly what its removal took, and no other node gets any of it. */
import {
  decodeRegistryRow,
  type Instance,
  type RegistryNode,
  readRegistryNode,
  type StateReader,
} from "@caucus/kv";
import type { Report } from "../../kernel/violation.ts";

const INSTANCES = { from: Uint8Array.of(0x72, 3), to: Uint8Array.of(0x72, 4), limit: 10_000 };
const NOTHING: string = textOf({ checks: [], maintenance: undefined }, []);

export class ReturnsAreWhole {
  readonly #report: Report;
  /** Each node as it was last in the state. */
  readonly #last = new Map<string, { readonly node: RegistryNode; readonly text: string }>();
  readonly #removed = new Set<string>();

  constructor(report: Report) {
    this.#report = report;
  }

  /** Call this after each command about the node. Returns whether that has brought back a removed one. */
  committed(name: string, state: StateReader): boolean {
    const node = readRegistryNode(state, name);
    if (node === undefined) {
      this.#removed.add(name);
      return false;
    }
    const instances = state
      .scan(INSTANCES)
      .map(({ key, value }) => decodeRegistryRow(key, value))
      .flatMap((row) => (row.kind === "instance" && row.node === name && row.record) || []);
    const [before, text] = [this.#last.get(name), textOf(node, instances)];
    this.#last.set(name, { node, text });
    if (!this.#removed.delete(name) || before === undefined) return false;
    const isRestart = before.node.address === node.address && before.node.state === "up";
    const isSame = before.node.session === node.session || isRestart;
    const expected = isSame ? before.text : NOTHING;
    if (text !== expected) this.#report(`${name} has returned with ${text}, not ${expected}`);
    return isSame;
  }
}

function textOf(
  { checks, maintenance }: Pick<RegistryNode, "checks" | "maintenance">,
  instances: readonly Instance[],
): string {
  const held = instances.map((each) => ({ ...each, createIndex: 0, modifyIndex: 0 }));
  return JSON.stringify({ checks, maintenance, held });
}
