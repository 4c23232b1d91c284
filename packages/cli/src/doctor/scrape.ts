/** The metrics of one node. A node of another version may lack any of them. */
export class Scrape {
  readonly #samples: readonly (readonly [name: string, label: string, value: number])[];

  /** `text` is in the format of Prometheus. Only series with at most one label are kept. */
  constructor(text: string) {
    this.#samples = [...text.matchAll(/^(\w+)(?:\{\w+="([^"\n]*)"\})? (\S+)$/gm)].map(
      ([, name = "", label = "", value]) => [name, label, Number(value)],
    );
  }

  value(name: string, label = ""): number | undefined {
    return this.byLabel(name).find(([found]) => found === label)?.[1];
  }

  byLabel(name: string): readonly (readonly [label: string, value: number])[] {
    return this.#samples
      .filter(([found]) => found === name)
      .map(([, label, value]) => [label, value]);
  }
}
