import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { isReleaseTooOld, PREVIOUS_RELEASE, RELEASE, rankOfRelease } from "@caucus/base";
import { RELEASES } from "@caucus/cli/testing";
import { ROOT } from "../src/releases.ts";

test("N57: members work with the release before their own, and with no earlier one", () => {
  assert.equal(RELEASE, JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8")).version);
  const earlier = RELEASES.map(({ version }) => version).filter(
    (one) => rankOfRelease(one) < rankOfRelease(RELEASE),
  );
  assert.equal(rankOfRelease(PREVIOUS_RELEASE), rankOfRelease(earlier.at(-1) ?? ""));
  assert.deepEqual(earlier.filter(isReleaseTooOld), earlier.slice(0, -1));
  assert.deepEqual([RELEASE, "1.0.0-rc.1", "unknown", ""].filter(isReleaseTooOld), []);
});
