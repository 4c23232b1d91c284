/**
 * `npm run bench` measures Caucus and, if installed, etcd in the same run. `npm run bench -- compare
 * [[BUILD] BUILD]` compares two builds instead, each a commit or the folder of a built checkout. The
 * first is this one by default, and the second the last release.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { availableParallelism, cpus } from "node:os";
import { etcdVersion } from "@caucus/base/testing";
import { residentMegabytes } from "../process-usage.ts";
import { startBare } from "./bare-system.ts";
import { startCaucus } from "./caucus-system.ts";
import { isGrpc } from "./etcd-calls.ts";
import { startEtcd } from "./etcd-system.ts";
import { htmlPage } from "./html-page.ts";
import { lastRelease, withBuild } from "./other-build.ts";
import { type ProductOptions, readProductOptions } from "./product-options.ts";
import { type CaseResult, fill, measureCase, type RoundsOptions, warmUp } from "./rounds.ts";
import type { System } from "./system.ts";
import { tableHead, tableLines } from "./table.ts";

export async function benchProduct(args: readonly string[]): Promise<void> {
  const options = readProductOptions(args);
  if (options.builds.length > 0) throw new Error(`unexpected argument ${options.builds[0]}`);
  await compareSystems(options, async () => [
    await startCaucus(`caucus ${ownVersion()}`),
    ...(await startEtcdIfInstalled()),
  ]);
}

export async function startEtcdIfInstalled(): Promise<readonly System[]> {
  const version = await etcdVersion();
  if (version !== undefined) return [await startEtcd(`etcd ${version}`)];
  console.log("- etcd: not installed, so it is left out");
  return [];
}

/** `npm run bench -- floor`: how much of a request is HTTP, which no change to Caucus can save. */
export function benchFloor(args: readonly string[]): Promise<void> {
  return compareSystems(readProductOptions(args), async () => [
    await startCaucus("caucus"),
    await startBare("bare Fastify, no storage", false),
  ]);
}

export async function benchCommit(args: readonly string[]): Promise<void> {
  const options = readProductOptions(args);
  const [base = lastRelease(), build, ...surplus] = options.builds.toReversed();
  if (surplus.length > 0) {
    throw new Error("name at most two builds, each a commit or the folder of a built checkout");
  }
  const compare = (checkout?: string): Promise<void> =>
    withBuild(base, (baseCheckout) =>
      compareSystems(options, async () => [
        await startCaucus(build ?? "this build", checkout),
        await startCaucus(base, baseCheckout),
      ]),
    );
  await (build === undefined ? compare() : withBuild(build, compare));
}

export async function compareSystems(
  options: ProductOptions,
  start: () => Promise<System[]>,
): Promise<void> {
  const facts = surroundings(options.rounds);
  for (const [name, text] of facts) console.log(`- ${name}: ${text}`);
  const results: CaseResult[] = [];
  const systems = await start();
  try {
    console.log(`\n${tableHead()}`);
    for (const system of systems) {
      await warmUp(system, "write");
      await warmUp(system, "linearizable read");
    }
    let valueBytes = 0;
    const hasGrpc = systems.every(({ nodes }) => nodes[0]?.etcdPort !== undefined);
    for (const measured of options.cases) {
      if (isGrpc(measured.operation)) {
        if (!hasGrpc) continue;
        for (const system of systems) await warmUp(system, measured.operation);
      }
      if (measured.valueBytes !== valueBytes) {
        valueBytes = measured.valueBytes;
        for (const system of systems) await fill(system, valueBytes);
      }
      const result = await measureCase(systems, measured, options.rounds);
      results.push(result);
      console.log(tableLines(result));
    }
    for (const { name, nodes, startMs } of systems) {
      const memory = nodes.map(({ pid }) => residentMegabytes(pid).toFixed(0)).join(", ");
      facts.set(name, `served after ${(startMs / 1_000).toFixed(1)} s; memory ${memory} MB`);
      console.log(`${results.length === 0 ? "" : "\n"}${name}: ${facts.get(name)}`);
    }
  } finally {
    await Promise.all(systems.map((system) => system.stop()));
  }
  if (options.json !== undefined) {
    const text = JSON.stringify({ surroundings: Object.fromEntries(facts), results }, undefined, 2);
    writeFileSync(options.json, `${text}\n`);
  }
  if (options.html !== undefined) writeFileSync(options.html, htmlPage(facts, results));
}

/** The conditions that the results depend on. */
function surroundings({ durationMs, rounds }: RoundsOptions): Map<string, string> {
  return new Map([
    ["nodes", "3 processes on this machine, every confirmed write synced to disk (fsync)"],
    ["machine", `${availableParallelism()} cores, ${cpus()[0]?.model ?? "unknown"}`],
    ["Node.js", process.versions.node],
    [
      "rounds",
      `${rounds} of ${durationMs / 1_000} s each, the systems in turn, after a warm-up; medians`,
    ],
  ]);
}

function ownVersion(): string {
  const manifest = new URL("../../../package.json", import.meta.url);
  return (JSON.parse(readFileSync(manifest, "utf8")) as { version: string }).version;
}
