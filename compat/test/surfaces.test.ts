import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { LAST_RELEASE } from "@caucus/cli/testing";
import { lossesOf } from "../src/losses.ts";
import { parseOffer } from "../src/offer-text.ts";
import { fixturesOf, ROOT, recordOf } from "../src/releases.ts";
import { surfacesOf } from "../src/surfaces.ts";

const { version } = LAST_RELEASE;

test(`all that ${version} offered is still there`, async (t) => {
  const unneeded = new Set(exceptions());
  for (const [surface, present] of await surfacesOf(ROOT)) {
    await t.test(`the ${surface}`, () => {
      const released = parseOffer(String(gunzipSync(readFileSync(recordOf(version, surface)))));
      assert.ok(released.size > 10, "the record is read");
      const losses = lossesOf(released, present).filter((loss) => !unneeded.delete(loss));
      assert.equal(losses.join("\n"), "");
    });
  }
  await t.test("every exception is needed", () => assert.deepEqual([...unneeded], []));
});

/** Losses that are accepted, each group under a comment with its reason. */
function exceptions(): string[] {
  const path = join(fixturesOf(version), "exceptions.txt");
  const lines = existsSync(path) ? readFileSync(path, "utf8").split("\n") : [];
  return lines.filter((line) => line !== "" && !line.startsWith("#"));
}
