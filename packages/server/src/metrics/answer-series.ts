/**
 * Counts answers and their durations by route and method. `prom-client` would build a key from the
 * labels of each one, which is slow. So it only gets the totals, when it is scraped.
 */
import { Counter, type Registry } from "prom-client";
import { DURATION_BUCKETS_SECONDS, type Sample, Series } from "./series.ts";

const BOUNDS: readonly number[] = [...DURATION_BUCKETS_SECONDS, Number.POSITIVE_INFINITY];

interface Totals {
  readonly labels: { readonly route: string; readonly method: string };
  /** By the first digit of the status. */
  readonly statuses: number[];
  /** By the place of the lowest bound that the duration does not exceed. */
  readonly buckets: number[];
  seconds: number;
}

export class AnswerSeries {
  /** A route has few methods, and Node.js refuses those that it does not know. */
  readonly #byRoute = new Map<string, Totals[]>();

  constructor(registry: Registry, prefix: string) {
    const all = (): Totals[] => [...this.#byRoute.values()].flat();
    new Counter({
      name: `${prefix}_requests_total`,
      help: "Answered requests, by route, method and status class.",
      labelNames: ["route", "method", "status"],
      registers: [registry],
      collect() {
        this.reset();
        for (const { labels, statuses } of all()) {
          for (let digit = 1; digit <= 5; digit++) {
            const count = statuses[digit] ?? 0;
            // Monitoring would miss the first failure of a route if its series began at 1.
            if (count > 0 || digit >= 4) this.inc({ ...labels, status: `${digit}xx` }, count);
          }
        }
      },
    });
    new Series(registry, prefix).table(
      "request_duration_seconds",
      "histogram",
      "Time from receiving the head of a request to sending the response.",
      () => all().flatMap(samplesOf),
    );
  }

  add(route: string, method: string, status: number, seconds: number): void {
    const totals = this.#totalsOf(route, method);
    const digit = Math.floor(status / 100);
    let place = 0;
    while (seconds > (BOUNDS[place] as number)) place++;
    totals.statuses[digit] = (totals.statuses[digit] ?? 0) + 1;
    totals.buckets[place] = (totals.buckets[place] ?? 0) + 1;
    totals.seconds += seconds;
  }

  #totalsOf(route: string, method: string): Totals {
    const ofRoute = this.#byRoute.get(route) ?? [];
    for (const known of ofRoute) if (known.labels.method === method) return known;
    const totals = { labels: { route, method }, statuses: [], buckets: [], seconds: 0 };
    this.#byRoute.set(route, [...ofRoute, totals]);
    return totals;
  }
}

/** In Prometheus, a bucket also counts all that is in the buckets below it. */
function samplesOf({ buckets, labels, seconds }: Totals): Sample[] {
  let count = 0;
  const below = BOUNDS.map((bound, place) => {
    count += buckets[place] ?? 0;
    const le = Number.isFinite(bound) ? bound : "+Inf";
    return { suffix: "_bucket", labels: { le, ...labels }, value: count };
  });
  return [
    ...below,
    { suffix: "_sum", labels, value: seconds },
    { suffix: "_count", labels, value: count },
  ];
}
