/** An image sets CAUCUS_DATA_DIR, which would keep the data off the volume that a file names. */
import { resolve } from "node:path";
import { describeSource, ExitError, type Sources } from "@caucus/cli-base";
import { readConfigLayer, readConfigText } from "@caucus/cli-base/config-file";
import { isDataDirectory } from "@caucus/node";
import { NODE_SCHEMA, type NodeFlags } from "./node-schema.ts";

/** Throws unless the variable's directory already has a member's data, which must stay in use. */
export function refuseTwoDirectories(flags: NodeFlags, sources: Sources): void {
  const { conf, dataDir, id, storage } = flags;
  const source = sources["dataDir"];
  if (source?.kind !== "environment" || !conf || !dataDir || !id || storage === "memory") return;
  const file = readConfigText(conf);
  const read = file.kind === "error" ? file : readConfigLayer(NODE_SCHEMA, conf, file.text);
  const overridden = read.kind === "error" ? undefined : read.layer.get("dataDir");
  const [other = dataDir] = overridden?.texts ?? [];
  if (overridden === undefined || resolve(other) === resolve(dataDir)) return;
  if (isDataDirectory(dataDir)) return;
  throw new ExitError(
    "usage",
    `${source.name} names ${dataDir}, which has no data, and would override ${other} of ${describeSource(overridden.source)}; make them agree, or set ${source.name} to nothing`,
  );
}
