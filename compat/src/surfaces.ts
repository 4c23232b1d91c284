import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ask, programOf, withCluster } from "@caucus/cli/testing";
import { commandsOf } from "./commands.ts";
import { exportedNames } from "./exported-names.ts";
import { withInstalled } from "./installed.ts";
import { metricsOf } from "./metrics.ts";
import type { Offer } from "./offer.ts";
import { type OpenApiDocument, routesOf } from "./routes.ts";

export type Surface = "exports" | "commands" | "routes" | "metrics";

/** All that the built checkout at `root` offers to programs. Starts one of its nodes. */
export async function surfacesOf(root: string): Promise<ReadonlyMap<Surface, Offer>> {
  const surfaces = new Map<Surface, Offer>([
    ["exports", await withInstalled(root, async (project) => exportedNames(project))],
    ["commands", await commandsOf(root)],
  ]);
  const flags = ["--storage", "memory", "--gossip-look-ms", "0"];
  await withCluster(
    { size: 1, ports: "shared", program: programOf(root), flags },
    async (cluster) => {
      const document = await ask(cluster.node(1), "/spec");
      surfaces.set("routes", routesOf(document.body as OpenApiDocument));
      const scrape = await ask(cluster.node(1), "/metrics/prometheus");
      const page = readFileSync(join(root, "docs/operating/metrics.md"), "utf8");
      surfaces.set("metrics", metricsOf(String(scrape.body), page));
    },
  );
  return surfaces;
}
