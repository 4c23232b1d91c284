import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { profileDirectory, profilePath } from "@caucus/cli-base/client";
import { runCommand } from "../testing/run-command.ts";

test("commands that ask no cluster refuse --profile, but not CAUCUS_PROFILE", async (t) => {
  const home = mkdtempSync(join(tmpdir(), "caucus-profile-"));
  t.after(() => rmSync(home, { recursive: true }));
  const environment = { HOME: home, CAUCUS_PROFILE: "admin" };
  mkdirSync(profileDirectory(environment), { recursive: true });
  writeFileSync(profilePath("admin", environment), '{"endpoint":"127.0.0.1:1"}');
  mkdirSync(join(home, "data"));
  const directory = ["--data-dir", join(home, "data")];
  for (const [argv, ofItsWork] of [
    [["doctor", ...directory], /problems: \d/],
    [["import", join(home, "missing.db"), "--id", "1", ...directory], /missing\.db/],
  ] as const) {
    const exported = await runCommand(argv, { environment });
    assert.match(exported.out + exported.err, ofItsWork);
    const given = await runCommand([...argv, "--profile", "admin"], { environment });
    assert.match(given.err, /not both|has no effect/);
  }
});
