/**
 * `npm run release -- --repository URL`: creates the client's archives in release/. Nothing leaves
 * this machine: to publish them, run the printed commands.
 */
import { spawnSync } from "node:child_process";
import { globSync, mkdirSync, mkdtempDisposableSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { PUBLISHED, stagePublished } from "./stage-package.ts";

const TARGET = "release";

const { values } = parseArgs({ options: { repository: { type: "string" } } });
const repository = values.repository?.replace(/(\.git)?\/?$/, "");
if (repository === undefined || !/^https:\/\/[^/]+\/.+/.test(repository)) {
  console.error(
    "--repository is missing or no https address: give the address at which the source can be read, " +
      "like https://git.example/caucus; links of the packages lead there.",
  );
  process.exit(2);
}

// The archives of `npm run download` stay.
for (const old of globSync(`${TARGET}/*.tgz`)) rmSync(old);
mkdirSync(TARGET, { recursive: true });
using staged = mkdtempDisposableSync(join(tmpdir(), "caucus-release-"));
for (const folder of PUBLISHED) {
  const target = join(staged.path, folder);
  stagePublished(folder, target, repository);
  pack(target);
}
const { version } = JSON.parse(readFileSync("package.json", "utf8")) as { version: string };
console.log(`\nNothing was published. To publish version ${version}, in this order:`);
for (const folder of PUBLISHED) {
  console.log(`  npm publish ${TARGET}/caucus-${folder.split("/").at(-1)}-${version}.tgz`);
}

function pack(folder: string): void {
  const args = ["pack", folder, "--pack-destination", TARGET, "--silent"];
  const { status } = spawnSync("npm", args, {
    stdio: "inherit",
    shell: process.platform === "win32",
  });
  if (status !== 0) throw new Error(`npm pack of ${folder} failed`);
}
