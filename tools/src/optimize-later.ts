/**
 * `npm test` preloads this file into all its processes, nodes included. Most of them live for a few
 * seconds, and in Node.js 20 spend a quarter of their CPU time on optimizing code that will hardly run
 * again. So a function has to be five times as busy before it is optimized. NODE_OPTIONS does not take
 * this flag, and later versions of V8 don't have it.
 */
import { setFlagsFromString } from "node:v8";
import { isMainThread } from "node:worker_threads";

if (isMainThread && process.version.startsWith("v20.")) {
  // Not at once: with other flags, V8 refuses the compiled code that a process starts from.
  setTimeout(() => setFlagsFromString("--interrupt-budget=700000"), 500).unref();
}
