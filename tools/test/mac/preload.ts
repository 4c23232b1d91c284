/**
 * Is preloaded into each Node.js process of the imitation of a Mac. Our code then sees the platform
 * `darwin`, and none of the files that only Linux has. They can't be unmounted, because Node.js
 * itself reads `/proc`.
 */
import { createRequire, syncBuiltinESMExports } from "node:module";

/** Node.js, npm, and the packages that choose a native build by the platform. */
const SEES_LINUX =
  /\bnode:|\/node_modules\/(npm|typescript|@biomejs|oxc-|esbuild|lmdb|msgpackr|node-gyp-build|detect-libc)/;
const ONLY_ON_LINUX = /^\/(proc|sys|dev\/full|dev\/shm)(\/|$)/;
const FILE_FUNCTIONS = "access exists lstat open opendir readdir readFile readlink stat symlink";

/** Whether the code that has called `callee`, directly or through `node:os`, must see Linux. */
function seesLinux(callee: (...args: never[]) => unknown): boolean {
  const { prepareStackTrace, stackTraceLimit } = Error;
  const trace: { stack?: readonly NodeJS.CallSite[] } = {};
  Error.stackTraceLimit = 3;
  Error.prepareStackTrace = (_error, sites) => sites;
  Error.captureStackTrace(trace, callee);
  const files = trace.stack?.map((site) => site.getFileName());
  Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  return SEES_LINUX.test(files?.find((file) => file && file !== "node:os") ?? "");
}

function platform(): NodeJS.Platform {
  return seesLinux(platform) ? "linux" : "darwin";
}

function hideLinuxFiles(module: Record<string, unknown>, name: string): void {
  const original = module[name];
  if (typeof original !== "function") return;
  const hiding = (path: unknown, ...rest: unknown[]): unknown => {
    const isHidden = typeof path === "string" && ONLY_ON_LINUX.test(path) && !seesLinux(hiding);
    return original(isHidden ? `/not-on-a-mac${path}` : path, ...rest);
  };
  module[name] = Object.assign(hiding, original);
}

const load: (name: string) => Record<string, unknown> = createRequire(import.meta.url);
for (const name of FILE_FUNCTIONS.split(" ")) {
  hideLinuxFiles(load("node:fs"), `${name}Sync`);
  hideLinuxFiles(load("node:fs/promises"), name);
}
syncBuiltinESMExports();
Object.defineProperty(process, "platform", { get: platform });
