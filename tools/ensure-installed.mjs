/**
 * Brings node_modules in line with package-lock.json; does nothing if it already is.
 * Plain JavaScript, because it runs before the compiler is installed.
 */
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const root = process.argv[2] ?? dirname(dirname(fileURLToPath(import.meta.url)));
const stampFile = join(root, "node_modules", ".caucus-installed");

refuseOldNode();
const lockText = readFileSync(join(root, "package-lock.json"), "utf8");
const stamp = createHash("sha256").update(lockText).digest("hex");
if (readOrEmpty(stampFile) !== stamp) {
  const reason = differenceToLock(JSON.parse(lockText));
  if (reason !== undefined) install(reason);
  // Thanks to the stamp, optional packages that npm can't install here are not tried again.
  writeFileSync(stampFile, stamp);
}

function refuseOldNode() {
  const [major = 0, minor = 0] = process.versions.node.split(".").map(Number);
  if (major > 26 || (major === 26 && minor >= 1)) return;
  fail(`Node.js 26.1 or newer is needed; this is ${process.versions.node}.`);
}

/**
 * Why `npm ci` is needed; undefined if it is not. npm records what it installed in its own lock
 * file.
 */
function differenceToLock(lock) {
  const installedText = readOrEmpty(join(root, "node_modules", ".package-lock.json"));
  if (installedText === "") return "dependencies are not installed yet";
  const installed = JSON.parse(installedText).packages;
  for (const [path, wanted] of Object.entries(lock.packages)) {
    if (path === "") continue;
    const present = installed[path];
    if (present === undefined) {
      if (wanted.optional === true && !fitsThisPlatform(wanted)) continue;
      return `${path} is missing`;
    }
    if (present.version !== wanted.version || present.integrity !== wanted.integrity) {
      return `${path} is not the version of package-lock.json`;
    }
  }
  return undefined;
}

/**
 * Packages for a specific C library never count as fitting, because detecting the library is
 * expensive. So it is left to npm whether to install them.
 */
function fitsThisPlatform(entry) {
  if (entry.libc !== undefined) return false;
  // An optional part of a tool that names no processor is only needed by a part for another one.
  if (entry.dev === true && entry.cpu === undefined) return false;
  return allows(entry.os, process.platform) && allows(entry.cpu, process.arch);
}

function allows(list, value) {
  if (list === undefined) return true;
  if (list.every((item) => item.startsWith("!"))) return !list.includes(`!${value}`);
  return list.includes(value);
}

function install(reason) {
  console.error(`Installing dependencies with npm ci: ${reason}.`);
  const npm = process.env.npm_execpath; // set when npm itself runs this script
  const [command, ...first] = npm?.endsWith("js") ? [process.execPath, npm] : ["npm"];
  // No dependency needs its script. Where a native package has no build, that would try to compile it.
  const options = ["--no-audit", "--no-fund", "--ignore-scripts", "--include=dev"];
  const result = spawnSync(command, [...first, "ci", ...options], {
    cwd: root,
    shell: process.platform === "win32" && first.length === 0,
    stdio: ["ignore", 2, 2],
  });
  if (result.error !== undefined) fail(`npm could not be started: ${result.error.message}`);
  if (result.status !== 0) fail("npm ci failed; its own message is above.");
}

function readOrEmpty(path) {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}

function fail(message) {
  console.error(message);
  process.exit(1);
}
