/** Runs in each thread of a member, and ends the process once the writer thread has answered. */
const TRACE = `
import { readFileSync, writeSync } from "node:fs";
import Module from "node:module";
import { isMainThread } from "node:worker_threads";
if (!isMainThread && !readFileSync(process.argv[1], "utf8").includes('from "../')) writeSync(1, "bundled: writer\\n");
process.on("worker", (worker) => worker.once("message", () => {
  if (!Object.keys(Module._cache).join().includes("/fastify/")) writeSync(1, "bundled: node\\n");
  process.kill(process.pid, "SIGTERM");
}));`;

/** Arguments for Node.js that start a member with `program`, print which bundles it runs, and stop it. */
export function bundleTrace(program: string, dataDirectory: string, port: number): string[] {
  return [
    `--import=data:text/javascript,${encodeURIComponent(TRACE)}`,
    program,
    ..."node --id=1 --bootstrap --gossip-look-ms=0".split(" "),
    `--listen=127.0.0.1:${port}`,
    `--data-dir=${dataDirectory}`,
  ];
}

/** The parts that ran from bundles, according to the output of {@link bundleTrace}. */
export function bundlesIn(output: string): string[] {
  return [...(output.match(/(?<=^bundled: )\w+/gm) ?? [])].sort();
}
