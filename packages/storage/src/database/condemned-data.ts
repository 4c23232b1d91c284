/** Keeps the verdict that a member's data is wrong. It lies in the database's folder, and so goes with the data. */
import { existsSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { CaucusError } from "@caucus/base";
import { syncDirectory } from "@caucus/base/private-files";
import { type DataDirectory, divergedAdvice } from "../data-directory.ts";

const verdictPath = ({ database }: DataDirectory): string => join(database, "OUTVOTED");

/** The file counts even if a full disk leaves it empty. */
export async function condemn(directory: DataDirectory, verdict: string): Promise<void> {
  await writeFile(verdictPath(directory), `${verdict}\n`, { flush: true, mode: 0o600 });
  await syncDirectory(directory.database);
}

/** @throws CaucusError `poisoned` */
export async function refuseCondemned(directory: DataDirectory): Promise<void> {
  const path = verdictPath(directory);
  if (!existsSync(path)) return;
  const verdict = (await readFile(path, "utf8")).trim();
  throw new CaucusError(
    "poisoned",
    `the other members have outvoted this data, as ${path} records (${verdict}). ${divergedAdvice(directory.root)}`,
  );
}
