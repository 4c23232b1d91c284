/**
 * npm runs this before it packs the repository: for `npm pack`, and for an install from a git URL.
 * Plain JavaScript, because it runs before the compiler is installed.
 */
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, realpathSync, unlinkSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const root = realpathSync(dirname(dirname(fileURLToPath(import.meta.url))));
const { env } = process;
const isGlobal = env.npm_config_global === "true" || env.npm_config_location === "global";
const isWithin = realpathSync(env.npm_config_local_prefix ?? root) === root && !isGlobal;

// npm also runs it for `npx caucus` and `npm ci` in a checkout, and twice for a git URL.
const isPacking =
  env.npm_command === "pack" ||
  (env.npm_command !== "exec" && !isWithin && env._PACOTE_NO_PREPARE_ === undefined);

// To prepare a git URL, npm runs `npm install` in a temporary clone, and passes `--global` on. That
// replaces the folder that npm is filling with a link to the clone (npm/cli#3692). So the link must
// go, and the package must bring the storage engines, which were in that folder.
const isGlobalFromGit = isGlobal && basename(root).startsWith("git-clone");

if (isPacking) {
  if (isGlobalFromGit) removeGlobalLink();
  stage(isGlobalFromGit ? ["--", "--engines"] : []);
}

function removeGlobalLink() {
  const modules = process.platform === "win32" ? "node_modules" : "lib/node_modules";
  const folder = join(env.npm_config_global_prefix, modules, env.npm_package_name);
  if (!existsSync(folder) || realpathSync(folder) !== root) return;
  unlinkSync(folder);
  mkdirSync(folder);
}

function stage(args) {
  // These say where the user installs Caucus, and what of it. The build needs its own tools, here.
  const outer =
    /^npm_config_(global|globalconfig|location|prefix|local_prefix|omit|only|production|dry_run)$/i;
  const inner = Object.fromEntries(Object.entries(env).filter(([name]) => !outer.test(name)));
  const { status } = spawnSync(process.execPath, [env.npm_execpath, "run", "stage", ...args], {
    cwd: root,
    env: inner,
    // The output of `npm pack` is the name of the archive.
    stdio: ["ignore", 2, 2],
  });
  process.exitCode = status ?? 1;
}
