/** V1, K124: a copy shows only states that the cluster has had, and an index names one answer. */
import {
  decodeRegistryRow,
  hiddenAfterMs,
  type Instance,
  type RegistryNode,
  readRegistryHead,
  type StateReader,
} from "@caucus/kv";
import type { Catalog } from "@caucus/registry";
import type { Report } from "../../kernel/violation.ts";
import { SERVICES } from "../registry-world.ts";

const ROWS = { from: Uint8Array.of(0x72, 2), to: Uint8Array.of(0x72, 5), limit: 10_000 };

export class CopiesAreStates {
  readonly #report: Report;
  /** By the index of the registry, and then by service. */
  readonly #states = new Map<number, readonly string[]>([[1, SERVICES.map(() => "")]]);
  readonly #answers = new Map<string, string>();
  readonly #shown = new WeakMap<object, readonly number[]>();

  constructor(report: Report) {
    this.#report = report;
  }

  committed(state: StateReader): void {
    const rows = state.scan(ROWS).map(({ key, value }) => decodeRegistryRow(key, value));
    const nodes = new Map(
      rows.flatMap((row) => (row.kind === "node" ? [[row.name, row.record]] : [])),
    );
    const shown = rows.flatMap((row) => {
      const node = row.kind === "instance" ? nodes.get(row.node) : undefined;
      if (row.kind !== "instance" || row.record === undefined || node === undefined) return [];
      return node.silentMs >= hiddenAfterMs(row.record) ? [] : [{ node, instance: row.record }];
    });
    const ofService = (name: string): string =>
      textOf(shown.filter(({ instance }) => instance.service === name));
    this.#states.set(readRegistryHead(state).index, SERVICES.map(ofService));
  }

  shown(who: string, catalog: Pick<Catalog, "head" | "service">): void {
    const state = this.#states.get(catalog.head.index);
    const views = SERVICES.map((name) => catalog.service(name));
    for (const [at, { entries, index, name }] of views.entries()) {
      const text = textOf(entries);
      const said = `${who} at ${catalog.head.index} gives ${name} the index ${index}`;
      if (text !== state?.[at])
        this.#report(`${said} and [${text}], but the state had [${state?.[at]}]`);
      const other = this.#answers.get(`${name} ${index}`) ?? text;
      if (other !== text) this.#report(`${said} and [${text}], which has meant [${other}]`);
      this.#answers.set(`${name} ${index}`, text);
      if (index < (this.#shown.get(catalog)?.[at] ?? 0))
        this.#report(`${said}, which is lower than before`);
    }
    this.#shown.set(
      catalog,
      views.map(({ index }) => index),
    );
  }
}

function textOf(
  entries: readonly { readonly node: RegistryNode; readonly instance: Instance }[],
): string {
  const texts = entries.map(
    ({ instance, node }) =>
      `${node.name}/${instance.id}@${instance.modifyIndex}${node.state === "down" ? " down" : ""}`,
  );
  return texts.sort().join();
}
