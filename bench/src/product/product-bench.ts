/**
 * `npm run bench` measures Caucus and, if installed, etcd in the same run. `npm run bench -- compare
 * [[BUILD] BUILD]` compares two builds instead, each a commit or the folder of a built checkout. The
 * first is this one by default, and the second the last release.
 */
import { availableParallelism, cpus } from "node:os";
import { etcdVersion } from "@caucus/base/testing";
import { countBuild, printCounts } from "../counts/counts-bench.ts";
import { benchHeavy } from "../lists/heavy-bench.ts";
import { benchRest } from "../small-cluster/rest-bench.ts";
import { ownName, startCaucus } from "../systems/caucus-system.ts";
import { startEtcdSystem } from "../systems/etcd-system.ts";
import { lastRelease, withBuild } from "../systems/other-build.ts";
import type { System } from "../systems/system.ts";
import { type ProductOptions, readProductOptions } from "./product-options.ts";
import { measureCase, prepare, type RoundsOptions } from "./rounds.ts";
import { tableHead, tableLines } from "./table.ts";

export async function benchProduct(args: readonly string[]): Promise<void> {
  const options = readProductOptions(args.filter((word) => word !== "--hot"));
  if (options.builds.length > 0) throw new Error(`unexpected argument ${options.builds[0]}`);
  if (options.hasAllRows && !args.includes("--hot")) {
    await benchHeavy([]);
    await benchRest([]);
  }
  const name = ownName();
  const start = async (): Promise<System[]> => [
    await startCaucus(name),
    ...(await startEtcdIfInstalled()),
  ];
  await compareSystems(options, start, [{ name }]);
}

async function startEtcdIfInstalled(): Promise<readonly System[]> {
  const version = await etcdVersion();
  if (version !== undefined) return [await startEtcdSystem(`etcd ${version}`)];
  console.log("- etcd: not installed, so it is left out");
  return [];
}

export async function benchCommit(args: readonly string[]): Promise<void> {
  const options = readProductOptions(args);
  const [base = lastRelease(), build, ...surplus] = options.builds.toReversed();
  if (surplus.length > 0) {
    throw new Error("name at most two builds, each a commit or the folder of a built checkout");
  }
  const compare = (checkout?: string): Promise<void> =>
    withBuild(base, (baseCheckout) => {
      const name = build ?? "this build";
      const start = async (): Promise<System[]> => [
        await startCaucus(name, checkout),
        await startCaucus(base, baseCheckout),
      ];
      return compareSystems(options, start, [
        { name, checkout },
        { name: base, checkout: baseCheckout },
      ]);
    });
  await (build === undefined ? compare() : withBuild(build, compare));
}

/** The counts of the `counted` builds follow the table, unless `--rows` has selected some rows. */
async function compareSystems(
  options: ProductOptions,
  start: () => Promise<System[]>,
  counted: readonly { name: string; checkout?: string | undefined }[],
): Promise<void> {
  for (const [name, text] of surroundings(options.rounds)) console.log(`- ${name}: ${text}`);
  const systems = await start();
  try {
    const starts = systems.map(
      ({ name, startMs }) => `${name} after ${(startMs / 1_000).toFixed(1)} s`,
    );
    console.log(`- serving: ${starts.join(", ")}\n\n${tableHead()}`);
    for (const measured of options.cases) {
      if (!(await prepare(systems, measured, options.rounds))) continue;
      console.log(tableLines(await measureCase(systems, measured, options.rounds)));
    }
  } finally {
    await Promise.all(systems.map((system) => system.stop()));
  }
  if (!options.hasAllRows || process.platform !== "linux") return;
  for (const { name, checkout } of counted)
    printCounts(await countBuild(name, checkout, options.rounds));
}

/** The conditions that the results depend on. */
function surroundings({ durationMs, isTogether, rounds }: RoundsOptions): Map<string, string> {
  return new Map([
    ["nodes", "3 processes on this machine, every confirmed write synced to disk (fsync)"],
    ["machine", `${availableParallelism()} cores, ${cpus()[0]?.model ?? "unknown"}`],
    ["Node.js", process.versions.node],
    [
      "rounds",
      `${rounds} of ${durationMs / 1_000} s each, the systems ${isTogether ? "at the same time" : "in turn"}, after a warm-up; medians`,
    ],
  ]);
}
