/** The software bill of materials of an install, in CycloneDX. `npm sbom` sees none of the libraries that we include. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { LOCKED, locate, type Modules, PLATFORM, stagedPath } from "./stage-modules.ts";

/** A file of the package that contains the part, and a pattern whose groups are the numbers of its version. */
type VersionSource = readonly [file: string, pattern: RegExp];
type Part = readonly [name: string, licence: string, version?: VersionSource];

const DASHBOARD = "packages/dashboard";
const inHeader = (file: string, last = "PATCH"): VersionSource => [
  file,
  new RegExp(
    ["MAJOR", "MINOR", last].map((name) => `#define \\w+_${name}\\s+(\\d+)`).join("[^]*?"),
  ),
];
const ROCKSDB: readonly Part[] = [
  ["rocksdb", "Apache-2.0", inHeader("deps/rocksdb/rocksdb/include/rocksdb/version.h")],
  ["zstd", "BSD-3-Clause"],
];
/** Its builds, and what their symbols show to be linked in. The package records no versions of those. */
const ROCKSDB_BUILDS: Readonly<Record<string, readonly Part[]>> = {
  "darwin-arm64": ROCKSDB,
  "linux-x64": [
    ...ROCKSDB,
    ["boost", "BSL-1.0"],
    ["double-conversion", "BSD-3-Clause"],
    ["fmt", "MIT"],
    ["folly", "Apache-2.0"],
    ["gflags", "BSD-3-Clause"],
    ["glog", "BSD-3-Clause"],
    ["libiberty", "LGPL-2.1-or-later"],
    ["libunwind", "MIT"],
    ["liburing", "MIT"],
  ],
};
/** What packages contain of other projects, and no manifest declares. */
const CONTAINED: Readonly<Record<string, readonly Part[]>> = {
  "@fastify/swagger-ui": [
    ["swagger-ui", "Apache-2.0", ["package.json", /"swagger-ui-dist": "\D?([\d.]+)"/]],
  ],
  "@foxglove/wasm-zstd": [["zstd", "BSD-3-Clause"]],
  "@nxtedition/rocksdb": ROCKSDB_BUILDS[PLATFORM] ?? [],
  lmdb: [
    ["lmdb", "OLDAP-2.8", inHeader("dependencies/lmdb/libraries/liblmdb/lmdb.h")],
    ["lz4", "BSD-2-Clause", inHeader("dependencies/lz4/lib/lz4.h", "RELEASE")],
  ],
};
/** Entries of `process.versions` that are no libraries. */
const NO_LIBRARIES: ReadonlySet<string> = new Set(["node", "modules", "napi"]);

/** Writes sbom.cdx.json into `target`. With `hasNode`, it also lists the running Node.js and its libraries. */
export function writeSbom(
  target: string,
  modules: Modules,
  { hasNode }: { hasNode: boolean },
): void {
  // The dashboard's bundle holds its devDependencies.
  const ofDashboard = Object.keys(LOCKED[DASHBOARD]?.devDependencies ?? {}).map((name) =>
    locate(DASHBOARD, name),
  );
  const all: Modules = new Map([
    ...ofDashboard.map((folder) => [folder, []] as const),
    ...modules,
    [DASHBOARD, ofDashboard],
  ]);
  const used = new Set([...all.values()].flat());
  const roots = [...all.keys()].filter((folder) => !used.has(folder)).map(stagedPath);
  const bom = {
    bomFormat: "CycloneDX",
    specVersion: "1.6",
    version: 1,
    metadata: {
      component: { ...componentOf("", "caucus"), type: "application", "bom-ref": "caucus" },
    },
    components: [
      ...(hasNode ? [nodeComponent()] : []),
      ...all
        .keys()
        .map((folder) => componentOf(folder, stagedPath(folder).replace(/.*node_modules\//, ""))),
    ],
    dependencies: [
      { ref: "caucus", dependsOn: hasNode ? ["node", ...roots] : roots },
      ...[...all].map(([folder, needed]) => ({
        ref: stagedPath(folder),
        dependsOn: needed.map(stagedPath),
      })),
    ],
  };
  writeFileSync(join(target, "sbom.cdx.json"), `${JSON.stringify(bom, undefined, 2)}\n`);
}

function componentOf(folder: string, name: string): object {
  const { version, license, integrity } = LOCKED[folder] ?? {};
  const sha512 = integrity?.match(/^sha512-(.+)/)?.[1];
  return {
    type: "library",
    "bom-ref": stagedPath(folder),
    name,
    version,
    // Our own packages are not in the registry, where their names could mean somebody else's.
    purl: integrity && `pkg:npm/${name.replace("@", "%40")}@${version}`,
    // That of the package's archive in the registry.
    hashes: sha512 && [{ alg: "SHA-512", content: Buffer.from(sha512, "base64").toString("hex") }],
    licenses: [{ expression: license }],
    components: CONTAINED[name]?.map(([part, expression, source]) => ({
      type: "library",
      name: part,
      version: source && versionIn(folder, source),
      licenses: [{ expression }],
    })),
  };
}

function versionIn(folder: string, [file, pattern]: VersionSource): string {
  const match = pattern.exec(readFileSync(join(folder, file), "utf8"));
  if (match === null) throw new Error(`${folder}/${file} names no version for the SBOM any more`);
  return match.slice(1).join(".");
}

function nodeComponent(): object {
  const { node } = process.versions;
  return {
    type: "platform",
    "bom-ref": "node",
    name: "node",
    version: node,
    cpe: `cpe:2.3:a:nodejs:node.js:${node}:*:*:*:*:*:*:*`,
    purl: `pkg:generic/node@${node}`,
    licenses: [{ expression: "MIT" }],
    components: Object.entries(process.versions)
      .filter(([name, version]) => version && !NO_LIBRARIES.has(name))
      .map(([name, version]) => ({ type: "library", name, version })),
  };
}
