import assert from "node:assert/strict";
import { test } from "node:test";
import { upgradeUnderLoad } from "./two-builds.ts";

test("N54: an upgrade, with two nodes going back, fails no request, and all hold the same after it", async (t) => {
  const { failures, requests, states } = await upgradeUnderLoad({
    meaning: "state",
    log: (line) => t.diagnostic(line),
  });
  t.diagnostic(`${requests} requests, ${failures.length} failed`);
  assert.deepEqual(failures, []);
  assert.equal(states.size, 1, "equal states");
});

test("a build that goes by itself instead of the state would hold another state", async (t) => {
  await upgradeUnderLoad({ meaning: "build", log: (line) => t.diagnostic(line) }).then(
    ({ states }) => assert.ok(states.size > 1),
    // The members may compare their data before the upgrade is over, and raise the alarm themselves.
    (error) => assert.match(String(error), /the data of nodes? [\d, ]+ differs/),
  );
});
