import { importsOf } from "./masked-source.ts";
import { resolveRelative } from "./relative-path.ts";
import type { Problem, Repository } from "./repository.ts";

/**
 * The folders in the `src` of a package, from the top. Each may import only those after it. If a list
 * names any file beside the folders, it must name them all; otherwise those files are exempt.
 */
const LAYERS: ReadonlyMap<string, string> = new Map([
  [
    "node",
    "standalone assembly gossip leases import backup membership auth watch upkeep admin requests readers pages replica api runtime",
  ],
  ["rpc", "peers calls receipts limits grpc messages"],
  ["grpc", "driver core wire"],
  ["kv", "core wire model"],
  ["registry", "member probes driver core"],
  ["agent", "index.ts registry-link.ts fleet-reader.ts agent.ts rights.ts forwarding members"],
  [
    "server",
    "admission metrics locks waits streams http responses auth audit context memory limits",
  ],
  ["etcd", "source metrics transport services calls generated"],
  [
    "consul",
    "index.ts acl files sessions txn writes reads keys parse-hcl.ts filter calls options.ts",
  ],
  [
    "http",
    "index.ts server.ts request-path.ts dialects routes route-context.ts relay auth connections forward-routes.ts forwarded-memory.ts websockets hooks errors options.ts defaults.ts schemas",
  ],
  ["cli", "commands launch"],
  ["migrate", "etcd consul formats"],
]);

/** Imports run one way between the folders of a package. */
export function layers(repository: Repository): Problem[] {
  const problems: Problem[] = [];
  for (const path of repository.withEnding(".ts")) {
    const [name, folder] = placeOf(path);
    const order = LAYERS.get(name)?.split(" ");
    if (order === undefined || path.endsWith(".test.ts")) continue;
    if (folder.endsWith(".ts") && !order.some((each) => each.endsWith(".ts"))) continue;
    if (!order.includes(folder)) {
      problems.push({ path, message: `${folder} is not in the table of tools/src/tidy/layers.ts` });
      continue;
    }
    for (const { specifier, line } of importsOf(repository.source(path))) {
      const [, target] = specifier.startsWith(".") ? placeOf(resolveRelative(path, specifier)) : [];
      if (order.slice(0, order.indexOf(folder)).includes(target ?? "")) {
        problems.push({
          path,
          line,
          message: `${folder} must not import ${target}, which is above it`,
        });
      }
    }
  }
  return problems;
}

/** The package, and the folder or file in its `src`; empty where there is none. */
function placeOf(path: string): readonly [string, string] {
  const [, name = "", folder = ""] = /^packages\/([^/]+)\/src\/([^/]+)/.exec(path) ?? [];
  return [name, folder];
}
