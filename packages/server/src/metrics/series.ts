import { Counter, Gauge, Histogram, type Metric, type Registry } from "prom-client";

/** From 0.5 ms (an fsync on a good disk) to 10 s (an fsync on an overloaded disk). */
export const DURATION_BUCKETS_SECONDS: number[] = [
  0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10,
];

/** Values of the metric, each with the value of its label. */
export type Labelled = readonly (readonly [string, number])[];

/** One line of a metric. A histogram has several kinds of them, which `suffix` tells apart. */
export interface Sample {
  readonly suffix?: string;
  readonly labels: Readonly<Partial<Record<string, string | number>>>;
  readonly value: number;
}

/**
 * Declares metrics whose names share a prefix, and that are read on each scrape. Counters are kept
 * elsewhere and only copied here, so no hot path depends on `prom-client`. A name ends with the unit;
 * that of a counter with `_total`.
 */
export class Series {
  readonly #registry: Registry;
  readonly #prefix: string;

  constructor(registry: Registry, prefix: string) {
    this.#registry = registry;
    this.#prefix = prefix;
  }

  gauge(name: string, help: string, read: () => number | Promise<number>): void {
    new Gauge({
      ...this.#about(name, help),
      async collect() {
        this.set(await read());
      },
    });
  }

  /** A gauge with one label. A label value disappears when `read` does not return it. */
  gaugeBy(name: string, help: string, label: string, read: () => Labelled): void {
    new Gauge({
      ...this.#about(name, help),
      labelNames: [label],
      collect() {
        this.reset();
        for (const [value, number] of read()) this.set({ [label]: value }, number);
      },
    });
  }

  counter(name: string, help: string, read: () => number): void {
    new Counter({
      ...this.#about(name, help),
      collect() {
        this.reset();
        this.inc(read());
      },
    });
  }

  counterBy(name: string, help: string, label: string, read: () => Labelled): void {
    new Counter({
      ...this.#about(name, help),
      labelNames: [label],
      collect() {
        this.reset();
        for (const [value, number] of read()) this.inc({ [label]: value }, number);
      },
    });
  }

  /** A histogram in seconds. Returns the function that adds a duration. */
  durations(name: string, help: string): (durationMs: number) => void {
    const seconds = new Histogram({
      ...this.#about(name, help),
      buckets: DURATION_BUCKETS_SECONDS,
    });
    return (durationMs) => seconds.observe(durationMs / 1_000);
  }

  /** Like `durations`, with one label. A value of it disappears once `present` lacks it. */
  durationsBy(
    name: string,
    help: string,
    label: string,
    present: () => readonly string[],
  ): (value: string, durationMs: number) => void {
    const seen = new Set<string>();
    const seconds = new Histogram({
      ...this.#about(name, help),
      labelNames: [label],
      buckets: DURATION_BUCKETS_SECONDS,
      collect() {
        for (const value of seen)
          if (!present().includes(value) && seen.delete(value)) this.remove(value);
      },
    });
    return (value, durationMs) => {
      seen.add(value);
      seconds.observe({ [label]: value }, durationMs / 1_000);
    };
  }

  /** A metric with any labels, whose lines are counted elsewhere. A `Histogram` takes no totals. */
  table(
    name: string,
    type: "counter" | "gauge" | "histogram",
    help: string,
    read: () => readonly Sample[] | Promise<readonly Sample[]>,
  ): void {
    const about = { name: `${this.#prefix}_${name}`, help, type };
    const get = async (): Promise<object> => {
      const values = (await read()).map(({ labels, suffix = "", value }) => ({
        metricName: about.name + suffix,
        labels,
        value,
      }));
      return { ...about, values };
    };
    // A registry needs nothing of a metric but this.
    this.#registry.registerMetric({ ...about, get } as unknown as Metric);
  }

  /** The present lines of a metric with this prefix; none if it is not declared. */
  async samples(name: string): Promise<readonly Sample[]> {
    const whole = `${this.#prefix}_${name}`;
    const { values = [] } = (await this.#registry.getSingleMetric(whole)?.get()) ?? {};
    return values.map((line: Sample & { readonly metricName?: string }) => ({
      suffix: line.metricName?.slice(whole.length) ?? "",
      labels: line.labels,
      value: line.value,
    }));
  }

  #about(name: string, help: string): { name: string; help: string; registers: Registry[] } {
    return { name: `${this.#prefix}_${name}`, help, registers: [this.#registry] };
  }
}
