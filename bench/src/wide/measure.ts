/** Runs the rows of a plan, one cluster after another. */
import type { Cluster, Shape } from "./clusters.ts";
import { completed, Draw } from "./input.ts";
import { canDo, inputOf, type Row, type Side, type Work } from "./plan.ts";
import { type Timing, Trial } from "./trial.ts";

const STEP_TIMEOUT_MS = 300_000;

export type Outcome = Timing | { readonly failure: string };
/** The outcome of each run. */
export type Outcomes = (side: Side, row: Row) => Outcome[];

type Note = (work: Work, step: string, outcome: Outcome) => void;

export async function measureRows(rows: readonly Row[], runs: number): Promise<Outcomes> {
  const outcomes = new Map<Side, Map<string, Outcome[]>>();
  const outcomesOf = (side: Side, { work, step }: Pick<Row, "work" | "step">): Outcome[] => {
    const [all, key] = [outcomes.get(side) ?? new Map(), `${work.seed} ${step}`];
    outcomes.set(side, all.set(key, all.get(key) ?? []));
    return all.get(key);
  };
  const turns = [...new Set(rows.map(({ work }) => work.feature.shape))].flatMap((shape) => {
    const shaped = rows.filter(({ work }) => work.feature.shape === shape);
    const sides = new Set(shaped.flatMap(({ own, peer }) => (peer ? [own, peer] : [own])));
    return [...sides].map((side) => {
      return { shape, side, own: shaped.filter(({ own, peer }) => side === own || side === peer) };
    });
  });
  for (let run = 0; run < runs; run++) {
    // Every other run goes backwards, so that a drift of the machine's speed affects both sides.
    for (const { shape, side, own } of run % 2 === 0 ? turns : turns.toReversed()) {
      const beganMs = performance.now();
      await runTurn(shape, side, own, (work, step, outcome) => {
        outcomesOf(side, { work, step }).push(outcome);
        if ("failure" in outcome) console.error(`${work.feature.name} ${step}: ${outcome.failure}`);
      });
      const features = [...new Set(own.map(({ work }) => work.feature.name))].join(", ");
      const seconds = ((performance.now() - beganMs) / 1_000).toFixed(1);
      console.error(`run ${run + 1}, ${side.name}: ${features} in ${seconds} s`);
    }
  }
  return outcomesOf;
}

async function runTurn(shape: Shape, side: Side, rows: readonly Row[], note: Note): Promise<void> {
  const ends: (() => unknown)[] = [];
  const started = side.start(shape, side.way.hasAgent === true, (end) => ends.unshift(end));
  const works = [...new Set(rows.map(({ work }) => work))].sort((a, b) => a.place - b.place);
  try {
    for (const work of works) {
      const wanted = new Set(rows.filter((row) => row.work === work).map(({ step }) => step));
      try {
        await runWork(await started, side, work, wanted, note);
      } catch (error) {
        const failure = String((error as Error).message).replace(/[\s|]+/g, " ");
        for (const step of wanted) note(work, step, { failure: failure.slice(0, 300) });
      }
    }
  } finally {
    for (const end of ends) await end();
  }
}

/** The steps before a wanted one run too, since it works on what they leave. Empties `wanted`. */
async function runWork(
  cluster: Cluster,
  { way }: Side,
  work: Work,
  wanted: Set<string>,
  note: Note,
): Promise<void> {
  const [{ feature }, input] = [work, completed(inputOf(work, way))];
  const name = `${feature.name}-${work.size}`;
  const trial = new Trial<never>(name, input, new Draw(work.seed), cluster, way);
  await inTime(feature.prepare?.(trial));
  for (const [stepName, step] of Object.entries(feature.steps)) {
    if (wanted.size === 0 || !canDo(way, step)) continue;
    const measured = trial.measure(step, new Draw(`${work.seed} ${stepName}`));
    const timing = await inTime(measured).finally(() => trial.close());
    if (wanted.delete(stepName)) note(work, stepName, timing);
  }
}

function inTime<Result>(work: Result | Promise<Result>): Promise<Result> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error("a step has timed out")), STEP_TIMEOUT_MS);
    Promise.resolve(work)
      .finally(() => clearTimeout(timer))
      .then(resolve, reject);
  });
}
