/** An image sets CAUCUS_DATA_DIR, which would keep the data off the volume that a file names. */
import { resolve } from "node:path";
import { describeSource, ExitError, type Sources } from "@caucus/cli-base";
import { readConfigLayer, readConfigText } from "@caucus/cli-base/config-file";
import { isDataDirectory } from "@caucus/node";
import { NODE_SCHEMA, type NodeFlags } from "./node-schema.ts";

/** Whoever gives the variable another value has chosen it. */
const OF_IMAGE = "/data";

/**
 * Throws if the variable is the image's, or if it would leave a member's data behind. A directory of
 * the variable that already has such data must stay in use.
 */
export function refuseTwoDirectories(flags: NodeFlags, sources: Sources): void {
  const { conf, dataDir, id, storage } = flags;
  const source = sources["dataDir"];
  if (source?.kind !== "environment" || !conf || !dataDir || !id || storage === "memory") return;
  const file = readConfigText(conf);
  const read = file.kind === "error" ? file : readConfigLayer(NODE_SCHEMA, conf, file.text);
  const overridden = read.kind === "error" ? undefined : read.layer.get("dataDir");
  const [other = dataDir] = overridden?.texts ?? [];
  if (overridden === undefined || resolve(other) === resolve(dataDir)) return;
  if (isDataDirectory(dataDir) || (dataDir !== OF_IMAGE && !isDataDirectory(other))) return;
  throw new ExitError(
    "usage",
    `${source.name} names ${dataDir}, which has no data, and would override ${other} of ${describeSource(overridden.source)}; make them agree, or set ${source.name} to nothing`,
  );
}
