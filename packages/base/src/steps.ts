/**
 * Long work that its caller can interrupt. Each step yields how much it has done, in a unit that the
 * two agree on. No clock is involved, so the same work is always cut at the same places.
 */
export type Steps<Result> = Generator<number, Result, undefined>;

/** Does all that is left of the work. */
export function finishSteps<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

export type Progress<Result> =
  | { readonly isDone: true; readonly work: number; readonly result: Result }
  | { readonly isDone: false; readonly work: number };

/** Goes on until the work is done, or its steps add up to `workMax`. */
export function takeSteps<Result>(steps: Steps<Result>, workMax: number): Progress<Result> {
  let work = 0;
  do {
    const step = steps.next();
    if (step.done === true) return { isDone: true, work, result: step.value };
    work += step.value;
  } while (work < workMax);
  return { isDone: false, work };
}
