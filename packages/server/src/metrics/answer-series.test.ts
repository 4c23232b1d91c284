import assert from "node:assert/strict";
import { test } from "node:test";
import { Histogram, Registry } from "prom-client";
import { AnswerSeries } from "./answer-series.ts";
import { DURATION_BUCKETS_SECONDS } from "./series.ts";

test("the durations of answers read exactly like a histogram of prom-client", async () => {
  const [own, theirs] = [new Registry(), new Registry()];
  const series = new AnswerSeries(own, "caucus_http");
  const name = "caucus_http_request_duration_seconds";
  const histogram = new Histogram({
    ...{ name, help: "Time from receiving the head of a request to sending the response." },
    ...{ labelNames: ["route", "method"], buckets: DURATION_BUCKETS_SECONDS, registers: [theirs] },
  });
  for (const [route, method, status, seconds] of [
    ["/a", "GET", 200, 0],
    ["/a", "GET", 204, 0.001],
    ["/a", "GET", 503, 11],
    ["/a", "PUT", 200, 0.3],
    ["/b", "GET", 404, 10],
  ] as const) {
    series.add(route, method, status, seconds);
    histogram.observe({ route, method }, seconds);
  }
  assert.equal(await own.getSingleMetricAsString(name), await theirs.getSingleMetricAsString(name));
  const counts = await own.getSingleMetricAsString("caucus_http_requests_total");
  assert.deepEqual(counts.match(/{.*/g), [
    '{route="/a",method="GET",status="2xx"} 2',
    '{route="/a",method="GET",status="4xx"} 0',
    '{route="/a",method="GET",status="5xx"} 1',
    '{route="/a",method="PUT",status="2xx"} 1',
    '{route="/a",method="PUT",status="4xx"} 0',
    '{route="/a",method="PUT",status="5xx"} 0',
    '{route="/b",method="GET",status="4xx"} 1',
    '{route="/b",method="GET",status="5xx"} 0',
  ]);
});
