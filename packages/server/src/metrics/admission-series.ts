import type { Scheduler } from "@caucus/base";
import type { Registry } from "prom-client";
import type { Budgets } from "../memory/budgets.ts";
import type { Resource } from "../memory/reservation.ts";
import { Series } from "./series.ts";

const UNREAD = ["responses", "events", "downloads", "views", "records", "spare"] as const;

/** These count the requests of all protocols. Their names are those of a release. */
export function declareAdmissionSeries(
  registry: Registry,
  budgets: Budgets,
  slices: Scheduler,
): void {
  const series = new Series(registry, "caucus_http");
  const all = Object.values(budgets);
  const requests: Resource[] = all.map((each) => each.requests);
  const ofAnswers = all.flatMap((each) => UNREAD.map((use) => each[use]));
  // Some are those of several classes.
  const total = (count: "bytes" | "waiting" | "refused" | "ended", among = ofAnswers): number =>
    [...new Set(among)].reduce((sum, resource) => sum + resource[count], 0);
  series.gauge(
    "memory_waiting",
    "Requests, responses and events that are waiting for memory.",
    () => total("waiting", requests) + total("waiting"),
  );
  series.gauge("body_bytes", "Memory used by requests with large bodies.", () =>
    total("bytes", requests),
  );
  series.counter(
    "bodies_refused_total",
    "Requests refused because there was no memory for their body.",
    () => total("refused", requests),
  );
  series.gauge(
    "requests_waiting",
    "Requests that are waiting for their turn.",
    () => slices.waiting,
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
