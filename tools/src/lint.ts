/** The checks of `npm test` that need no test. Stops at the first that fails. */
import { spawnSync } from "node:child_process";

const CHECKS: readonly (readonly string[])[] = [
  ["node_modules/typescript/bin/tsc", "-b"],
  ["node_modules/@biomejs/biome/bin/biome", "ci", "--error-on-warnings"],
  ["node_modules/typescript/bin/tsc", "-p", "tsconfig.pure.json"],
  ["node_modules/knip/bin/knip.js", "--no-progress"],
];

for (const args of CHECKS) {
  const { status } = spawnSync(process.execPath, args, { stdio: "inherit" });
  if (status !== 0) process.exit(1);
}
