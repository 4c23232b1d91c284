/** `npm run record -w @caucus/compat -- CHECKOUT [--no-data]`: records the release that is built there. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { gzipSync } from "node:zlib";
import { programOf } from "@caucus/cli/testing";
import { recordExamples } from "./examples.ts";
import { formatOffer } from "./offer-text.ts";
import { fixturesOf, ROOT, recordOf, run } from "./releases.ts";
import { writeSample } from "./sample-data.ts";
import { surfacesOf } from "./surfaces.ts";

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: { "no-data": { type: "boolean" } },
});
const root = resolve(ROOT, positionals[0] ?? ".");
const { version } = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as {
  version: string;
};
const target = fixturesOf(version);
mkdirSync(target, { recursive: true });

for (const [surface, offer] of await surfacesOf(root)) {
  writeFileSync(recordOf(version, surface), gzipSync(formatOffer(offer), { level: 9 }));
}
recordExamples(root, join(target, "examples"));
for (const engine of values["no-data"] === true ? [] : ["rocksdb", "lmdb"]) {
  const folder = mkdtempSync(join(tmpdir(), "caucus-sample-"));
  await writeSample(programOf(root), engine, folder);
  // The disk reserve is megabytes of random filler, which a node makes again if it is missing.
  const archive = join(target, `${engine}.tar.gz`);
  await run("tar", ["-czf", archive, "--exclude=reserve*", "-C", folder, "."]);
  rmSync(folder, { recursive: true });
}
process.stdout.write(`Recorded ${version} in ${target}\n`);
