import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryKeyValues } from "../../testing/index.ts";
import { ExpiringCredentials, type UsedCredential } from "./expiring-credentials.ts";

const HOUR_MS = 3_600_000;

function start() {
  const view = { ...new MemoryKeyValues().access.view(), dateMs: HOUR_MS };
  const expiring = new ExpiringCredentials(() => view);
  const hours = () => expiring.list().map(({ expiresAtMs }) => expiresAtMs / HOUR_MS);
  return { expiring, hours, view };
}

function until(hour: number, address = "10.0.0.1"): UsedCredential {
  const expiresAtMs = hour * HOUR_MS;
  return {
    principal: { kind: "certificate", name: "a", expiresAtMs },
    user: "cert:a",
    address,
    expiresAtMs,
  };
}

test("N106: a credential is replaced once its client makes requests only with a later one", () => {
  const { expiring, hours, view } = start();
  expiring.add(until(9), "request");
  expiring.supersede(until(999, "10.0.0.2"));
  view.dateMs += 10_000;
  assert.deepEqual(hours(), [9]);
  expiring.supersede(until(999));
  expiring.add(until(9), "stream");
  assert.deepEqual(hours(), []);
  expiring.add(until(9), "request");
  expiring.add(until(10), "request");
  assert.deepEqual(hours(), [9]);
  view.dateMs += 10_000;
  expiring.add(until(10), "request");
  assert.deepEqual(hours(), [10]);
});

test("N106: the list is bounded, and keeps an unused credential for a day, also beyond its end", () => {
  const { expiring, hours, view } = start();
  for (let at = 0; at < 1_500; at++) expiring.add(until(9, `host-${at}`), "request");
  expiring.add(until(2), "request");
  view.dateMs += 24 * HOUR_MS;
  const warnings = expiring.warnings();
  assert.equal(
    warnings[0],
    "the certificate of cert:a at 10.0.0.1 expired on 1970-01-01 at 02:00 UTC",
  );
  assert.match(warnings.slice(3).join(), /^1000 credentials/);
  view.dateMs += HOUR_MS;
  assert.deepEqual(hours(), []);
});
