import type { TimeSlices } from "@caucus/node";
import type { Registry } from "prom-client";
import type { Budgets } from "../memory/budgets.ts";
import { Series } from "./series.ts";

/** These count the requests of all protocols. Their names are those of a release. */
export function declareAdmissionSeries(
  registry: Registry,
  { requests, ...ofAnswers }: Budgets,
  slices: TimeSlices,
): void {
  const series = new Series(registry, "caucus_http");
  const total = (count: "bytes" | "waiting" | "refused" | "ended"): number =>
    Object.values(ofAnswers).reduce((sum, budget) => sum + budget[count], 0);
  series.gauge(
    "memory_waiting",
    "Requests, responses and events that are waiting for memory.",
    () => requests.waiting + total("waiting"),
  );
  series.gauge("body_bytes", "Memory used by requests with large bodies.", () => requests.bytes);
  series.counter(
    "bodies_refused_total",
    "Requests refused because there was no memory for their body.",
    () => requests.refused,
  );
  series.gauge(
    "requests_waiting",
    "Requests that are waiting for their turn.",
    () => slices.waiting,
  );
  series.counter(
    "requests_refused_total",
    "Requests refused because they waited too long, or because too many others were waiting.",
    () => slices.refused,
  );
  series.gauge(
    "answer_bytes",
    "Memory used by large responses that clients have not read yet.",
    () => total("bytes"),
  );
  series.counter(
    "answers_refused_total",
    "Large responses that were refused because there was no memory for them.",
    () => total("refused"),
  );
  series.counter(
    "connections_cut_total",
    "Connections closed because their client did not read a response.",
    () => total("ended"),
  );
}
