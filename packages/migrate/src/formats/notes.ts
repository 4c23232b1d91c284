import type { Losses, LossKind } from "../losses.ts";
import { shownKey } from "./imported-keys.ts";

/** The operator must see to each, so all are listed. This only bounds the memory. */
const NAMES_MAX = 10_000;

interface Finding {
  readonly loss: LossKind | undefined;
  readonly names: string[];
  count: number;
}

/** Collects names under what there is to say about them: a loss, or a difference that the user is told. */
export class Notes {
  readonly #found = new Map<string, Finding>();

  add(what: string, name = "", loss?: LossKind): void {
    const finding = this.#found.get(what) ?? { loss, names: [], count: 0 };
    if (name !== "" && ++finding.count <= NAMES_MAX) finding.names.push(name);
    this.#found.set(what, finding);
  }

  lose(kind: LossKind, what: string, name = ""): void {
    this.add(what, name, kind);
  }

  /** One for each difference, with its first name. */
  get lines(): readonly string[] {
    return this.#linesOf(undefined, 1);
  }

  /** The same with all names, as a checklist. */
  get fullLines(): readonly string[] {
    return this.#linesOf(undefined, NAMES_MAX);
  }

  get losses(): Losses {
    const kinds = [...this.#found.values()].flatMap(({ loss }) => loss ?? []);
    return Object.fromEntries(kinds.map((kind) => [kind, this.#linesOf(kind, NAMES_MAX)]));
  }

  #linesOf(kind: LossKind | undefined, namesMax: number): readonly string[] {
    return [...this.#found]
      .filter(([, { loss }]) => loss === kind)
      .map(([what, { count, names }]) => {
        const shown = names.slice(0, namesMax).map(shownKey).join(", ");
        const more = count > namesMax ? ` and ${count - namesMax} more` : "";
        return count === 0 ? what : `${what}: ${shown}${more}`;
      });
  }
}
