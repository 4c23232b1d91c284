/**
 * `npm run fix`: fixes everything that a program can fix. Updates the generated files, formats, and
 * applies the linter's safe fixes. Prints the problems that are left for a person.
 */
import { spawnSync } from "node:child_process";
import { PAGES, SOURCES, writeFiles } from "./written-files.ts";

write(SOURCES);
const check = ["node_modules/@biomejs/biome/bin/biome", "check", "--write"];
if (spawnSync(process.execPath, check, { stdio: "inherit" }).status !== 0) process.exitCode = 1;
write(PAGES);

function write(programs: typeof SOURCES): void {
  for (const { message, path } of writeFiles(programs)) {
    console.error(`${path}: ${message}`);
    process.exitCode = 1;
  }
}
