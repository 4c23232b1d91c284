/**
 * Lets promtool judge scrapes of real nodes by the unchanged rules. Each round of scrapes counts as
 * one minute, so that a test need not wait for as long as the rules do.
 */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { ask, type Endpoint } from "@caucus/cli/testing";
import { REPOSITORY, run, temporaryFolder } from "@caucus/e2e/testing";

type Target = Endpoint & { readonly label: number };

/** Rejects if the node does not answer. */
export async function scrape(node: Target): Promise<string> {
  return (await ask(node, "/metrics/prometheus")).body as string;
}

export class Recording {
  readonly #targets: readonly Target[];
  /** For each minute, the value of each series. */
  readonly #minutes: Map<string, number>[] = [];

  constructor(targets: readonly Target[]) {
    this.#targets = targets;
  }

  /** Calls `meanwhile` once in each minute. */
  async pass(minutes: number, meanwhile?: () => Promise<unknown>): Promise<void> {
    for (let passed = 0; passed < minutes; passed++) {
      await meanwhile?.();
      const samples = await Promise.all(this.#targets.map((node) => this.#samplesOf(node)));
      this.#minutes.push(new Map(samples.flat()));
    }
  }

  /** Rejects unless these alerts fire now, and no other. */
  async fires(...alerts: readonly string[]): Promise<void> {
    const names = new Set(this.#minutes.flatMap((samples) => [...samples.keys()]));
    const input_series = [...names].map((series) => ({
      series,
      values: this.#minutes.map((samples) => samples.get(series) ?? "stale").join(" "),
    }));
    const check = {
      expr: 'group by (alertname) (ALERTS{alertstate="firing"})',
      eval_time: `${this.#minutes.length - 1}m`,
      exp_samples: alerts.map((name) => ({ labels: `{alertname="${name}"}`, value: 1 })),
    };
    const rule_files = [join(REPOSITORY, "deploy/grafana/alerts.yaml")];
    const tests = [{ interval: "1m", input_series, promql_expr_test: [check] }];
    await using folder = await temporaryFolder();
    await writeFile(join(folder.path, "test.yaml"), JSON.stringify({ rule_files, tests }));
    await run("promtool", "test", "rules", join(folder.path, "test.yaml"));
  }

  async #samplesOf(node: Target): Promise<[string, number][]> {
    const text = await scrape(node).then(
      (metrics) => `up 1\n${metrics}`,
      () => "up 0",
    );
    // The clock of promtool starts in 1970. Timestamps keep their distance from the present.
    const shift = this.#minutes.length * 60 - Date.now() / 1_000;
    return [...text.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm)].map(
      ([, name = "", labels = "", value]) => [
        `${name}{job="caucus",instance="${node.label}",${labels}}`,
        Number(value) + (name.endsWith("_timestamp_seconds") ? shift : 0),
      ],
    );
  }
}
